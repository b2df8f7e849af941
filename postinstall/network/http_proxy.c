/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/network/http_proxy.h"

#include "base/core/config_file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/http/fetch.h"
#include "postinstall/model/node.h"

#include <string.h>

#define SUMMARY RF_CONFIG_DIR "/proxy-summary"
#define WRITTEN "# Written by Richtfest from network.proxy.\n"

static char *exceptions(const rf_profile *profile)
{
    char *text = rf_strdup("localhost,127.0.0.1,::1");
    if (profile->network.guests.subnet)
        rf_append(&text, ",%s", profile->network.guests.subnet);
    for (size_t i = 0; i < profile->network.no_proxy.count; i++)
        rf_append(&text, ",%s", profile->network.no_proxy.items[i]);
    return text;
}

char *rf_http_proxy_describe(const rf_profile *profile)
{
    if (!profile->network.proxy)
        return NULL;
    rf_autofree char *host = rf_url_host(profile->network.proxy), *direct = exceptions(profile);
    return rf_format("%s, except for %s", host, direct);
}

static char *environment(const rf_profile *profile)
{
    rf_autofree char *direct = exceptions(profile);
    const char *url = profile->network.proxy;
    return rf_format(WRITTEN "http_proxy=%s\nhttps_proxy=%s\nno_proxy=%s\n", url, url, direct);
}

/* apt applies the http settings to https too, and matches exceptions by exact host name. */
static char *apt(const rf_profile *profile)
{
    char *text = rf_format(WRITTEN "Acquire::http::Proxy \"%s\";\n", profile->network.proxy);
    for (size_t i = 0; i < profile->network.no_proxy.count; i++)
        if (!strpbrk(profile->network.no_proxy.items[i], ":/"))
            rf_append(&text, "Acquire::http::Proxy::%s \"DIRECT\";\n", profile->network.no_proxy.items[i]);
    return text;
}

static char *caddy(const rf_profile *profile)
{
    (void)profile;
    return rf_strdup(WRITTEN "[Service]\nEnvironmentFile=-" RF_HTTP_PROXY_FILE "\n");
}

static const struct {
    const char *path;
    mode_t mode;
    char *(*text)(const rf_profile *profile);
} files[] = {
    {RF_HTTP_PROXY_FILE, 0600, environment},
    {"/etc/apt/apt.conf.d/90richtfest-proxy", 0600, apt},
    {"/etc/systemd/system/caddy.service.d/http-proxy.conf", 0644, caddy},
    {SUMMARY, 0644, rf_http_proxy_describe},
};

char *rf_http_proxy_current(const char *root)
{
    rf_autofree char *path = rf_format("%s" SUMMARY, root);
    return rf_read_line(path);
}

bool rf_http_proxy_is_written(const char *root, const rf_profile *profile)
{
    for (size_t i = 0; i < RF_COUNT(files); i++) {
        rf_autosecret char *text = profile->network.proxy ? files[i].text(profile) : NULL;
        if (!rf_config_file_is(root, files[i].path, text))
            return false;
    }
    return true;
}

static int write_first(const char *root, const rf_profile *profile, size_t count, rf_error **err)
{
    for (size_t i = 0; i < count; i++) {
        rf_autosecret char *text = profile->network.proxy ? files[i].text(profile) : NULL;
        if (rf_config_file_set(root, files[i].path, text, files[i].mode, err) < 0)
            return -1;
    }
    return 0;
}

int rf_http_proxy_write(const char *root, const rf_profile *profile, rf_error **err)
{
    return write_first(root, profile, RF_COUNT(files), err);
}

static enum rf_probe probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    (void)env;
    (void)err;
    const rf_node_model *model = arg;
    return rf_http_proxy_is_written(model->root, model->profile) ? RF_PROBE_DONE : RF_PROBE_TODO;
}

static int restart_caddy(rf_runner *runner, rf_error **err)
{
    if (rf_run_service(runner, RF_ARGV("systemctl", "daemon-reload"), err) < 0)
        return -1;
    if (rf_run_argv(runner, RF_ARGV("systemctl", "is-active", "--quiet", "caddy.service"), NULL) < 0)
        return 0;
    return rf_run_service(runner, RF_ARGV("systemctl", "restart", "caddy.service"), err);
}

/* The summary is completed last, so that an interrupted run repeats the restart. */
static int apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_node_model *model = arg;
    if (rf_config_file_set(model->root, SUMMARY, "changing", 0644, err) < 0 ||
        write_first(model->root, model->profile, RF_COUNT(files) - 1, err) < 0 || restart_caddy(env->runner, err) < 0)
        return -1;
    return rf_http_proxy_write(model->root, model->profile, err);
}

const struct rf_step_ops rf_step_http_proxy = {"http-proxy", probe, apply, NULL};

/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/health/login_pass.h"

#include "base/core/digest.h"
#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"
#include "postinstall/health/booting.h"
#include "postinstall/health/status_ask.h"
#include "postinstall/model/record.h"
#include "postinstall/network/isolation.h"
#include "postinstall/network/proxy.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FAILURE_FILE "failure" /* rewritten whenever a probe of the guest fails */

static struct rf_record record_of(const struct rf_node_guest *guest, const char *file)
{
    return (struct rf_record){guest->node->root, RF_REC_LOGIN_PASS, guest->asked->name, .part = file};
}

/* Appends text that changes whenever the file is written, even with the same content. Frees `path`. */
static void add_version(char **text, char *path)
{
    struct stat status;
    if (stat(path, &status) < 0)
        status = (struct stat){0};
    rf_append(text, "%ju:%jd:%jd.%ld ", (uintmax_t)status.st_ino, (intmax_t)status.st_size,
              (intmax_t)status.st_mtim.tv_sec, status.st_mtim.tv_nsec);
    free(path);
}

static void add_guest(char **text, const struct rf_node_guest *guest)
{
    add_version(text, rf_booting_pid_path(guest));
    add_version(text, rf_guest_console_path(guest)); /* the only trace of a reboot from inside the guest */
    for (enum rf_record_kind kind = 0; kind < RF_RECORD_KINDS; kind++)
        if (rf_record_has(kind, RF_RECORD_ENDS_LOGINS))
            add_version(text, rf_record_path(rf_guest_record(guest, kind)));
}

/* A digest of what the login depends on. */
static char *conditions_of(const struct rf_node_guest *guest, const struct rf_recipe_probe *probe)
{
    rf_autojson json_t *inputs = json_pack("[O?,O?]", probe->argv, guest->settings);
    rf_autosecret char *text = rf_json_text(inputs);
    add_guest(&text, guest);
    if (guest->directory)
        add_guest(&text, guest->directory);
    if (guest->directory && guest->directory->existing) /* the rules never block a controller that is a guest */
        add_version(&text, rf_node_path(guest->node, "%s", RF_ISOLATION_FILE));
    if (probe->via_proxy)
        add_version(&text, rf_node_path(guest->node, "%s", RF_PROXY_FILE));
    char digest[RF_SHA256_HEX];
    rf_sha256(text, strlen(text), digest);
    return rf_strdup(digest);
}

static char *failures_of(const struct rf_node_guest *guest)
{
    char *text = NULL;
    add_version(&text, rf_record_path(record_of(guest, FAILURE_FILE)));
    if (guest->directory)
        add_version(&text, rf_record_path(record_of(guest->directory, FAILURE_FILE)));
    return text;
}

json_t *rf_login_pass_begin(const struct rf_node_guest *guest, const struct rf_recipe_probe *probe)
{
    rf_autofree char *pid = rf_booting_pid_path(guest);
    /* A foreign image may reboot without any console output. */
    if (!rf_status_logs_in(probe) || rf_guest_foreign(guest) || !rf_exists(pid))
        return NULL;
    rf_autofree char *conditions = conditions_of(guest, probe), *failures = failures_of(guest);
    return json_pack("{s:s,s:s,s:f,s:i}", "conditions", conditions, "failures", failures, "at", rf_now(), "process",
                     (int)getpid());
}

void rf_login_pass_end(const struct rf_node_guest *guest, const struct rf_recipe_probe *probe, json_t *pass,
                       enum rf_health health, const char *words)
{
    char digest[RF_SHA256_HEX]; /* a probe's name may contain any character */
    rf_sha256(probe->name, strlen(probe->name), digest);
    if (health != RF_HEALTH_OK) {
        rf_autofree char *directory = rf_record_directory(record_of(guest, digest));
        rf_record_remove(record_of(guest, digest), NULL);
        if (rf_record_write(record_of(guest, FAILURE_FILE), "", NULL) < 0) /* /run may be full */
            rf_remove_tree(directory, NULL);
    } else if (pass) {
        json_object_set_new(pass, "words", json_string(words));
        rf_record_save(record_of(guest, digest), pass, NULL);
    }
}

static bool same(const json_t *left, const json_t *right, const char *key)
{
    return json_equal(json_object_get(left, key), json_object_get(right, key));
}

/* The record, if it is newer than `since` and agrees with the present in its conditions and in `key`. */
static json_t *load(const struct rf_node_guest *guest, const struct rf_recipe_probe *probe, double since,
                    const char *key)
{
    char digest[RF_SHA256_HEX];
    rf_sha256(probe->name, strlen(probe->name), digest);
    rf_autojson json_t *present = rf_login_pass_begin(guest, probe);
    rf_autojson json_t *pass = present ? rf_record_load(record_of(guest, digest)) : NULL;
    const bool holds = same(pass, present, "conditions") && same(pass, present, key) &&
                       json_number_value(json_object_get(pass, "at")) > since;
    return holds ? RF_STEAL(pass) : NULL;
}

bool rf_login_pass_valid(const struct rf_node_guest *guest, const struct rf_recipe_probe *probe, double now)
{
    rf_autojson json_t *pass = load(guest, probe, now - RF_LOGIN_PASS_SECONDS, "failures");
    return pass != NULL;
}

char *rf_login_pass_since(const struct rf_node_guest *guest, const struct rf_recipe_probe *probe, double since)
{
    rf_autojson json_t *pass = load(guest, probe, since, "process");
    return rf_strdup(rf_json_string(pass, "words"));
}

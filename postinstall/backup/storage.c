/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/storage.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/backup/keys.h"
#include "postinstall/model/location.h"

#include <curl/curl.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/sysmacros.h>

enum { PROBE_SECONDS = 30, HTTP_OK = 200, HTTP_FORBIDDEN = 403, HTTP_NOT_FOUND = 404 };

/* 0 if there is no such directory. stat(2) would give every btrfs subvolume a device of its own. */
static dev_t file_system_of(const char *path)
{
    rf_autofd int fd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC); /* triggers an automount */
    struct statx status;
    if (fd < 0 || statx(fd, "", AT_EMPTY_PATH, STATX_MNT_ID, &status) < 0)
        return 0;
    rf_autofile FILE *mounts = fopen("/proc/thread-self/mountinfo", "re");
    unsigned long long id;
    unsigned major, minor;
    while (mounts && fscanf(mounts, "%llu %*u %u:%u%*[^\n]", &id, &major, &minor) == 3)
        if (id == status.stx_mnt_id)
            return makedev(major, minor);
    return makedev(status.stx_dev_major, status.stx_dev_minor);
}

static bool is_in_memory(const char *directory)
{
    struct statfs status;
    return statfs(directory, &status) == 0 && (status.f_type == TMPFS_MAGIC || status.f_type == RAMFS_MAGIC);
}

bool rf_storage_on_node(const rf_node_model *model, const char *path)
{
    static const char *const own[] = {"/",    RF_STATE_DIR, RF_STATE_PRIVATE, RF_POOL_DIR,
                                      "/tmp", "/run",       "/dev",           "/dev/shm"};
    rf_autofree char *above = rf_format("%s/", path);
    dev_t found = 0;
    for (char *slash; !found && (slash = strrchr(above, '/')); *slash = '\0') {
        slash[1] = '\0';
        found = file_system_of(above);
        if (is_in_memory(above))
            return true;
    }
    for (size_t i = 0; i < RF_COUNT(own); i++) {
        rf_autofree char *directory = rf_node_path(model, "%s", own[i]);
        if (file_system_of(directory) == found)
            return true;
    }
    for (size_t i = 0; i < model->profile->storage.pools_count; i++) {
        rf_autofree char *directory = rf_pool_directory(model->root, model->profile->storage.pools[i].name);
        if (rf_pool_is_local(&model->profile->storage.pools[i]) && file_system_of(directory) == found)
            return true;
    }
    return false;
}

static size_t discard(char *data, size_t unit, size_t count, void *user)
{
    (void)data;
    (void)user;
    return unit * count;
}

static void set_proxy(CURL *curl, const rf_profile *profile)
{
    rf_autofree char *direct = rf_strdup("localhost");
    for (size_t i = 0; i < profile->network.no_proxy.count; i++)
        rf_append(&direct, ",%s", profile->network.no_proxy.items[i]);
    curl_easy_setopt(curl, CURLOPT_PROXY, profile->network.proxy ? profile->network.proxy : "");
    curl_easy_setopt(curl, CURLOPT_NOPROXY, direct);
}

/* The HTTP status, or 0. */
static long delete_nothing(const rf_node_model *model, const char *base)
{
    rf_autofree char *keys = rf_backup_keys_path(model, ""), *authority = rf_format("%s/" RF_BACKUP_CA, keys);
    rf_autofree char *url = rf_format("%s%ssnapshots/%064d", base, base[strlen(base) - 1] == '/' ? "" : "/", 0);
    rf_autojson json_t *credentials = rf_backup_credentials(keys, NULL);
    CURL *curl = curl_easy_init();
    long status = 0;
    if (!curl)
        return 0;
    const struct rf_rest_login login = rf_backup_rest_login(credentials, model->profile->backup.repository);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, "DELETE");
    curl_easy_setopt(curl, CURLOPT_USERNAME, login.user);
    curl_easy_setopt(curl, CURLOPT_PASSWORD, login.password);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, discard);
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT, (long)PROBE_SECONDS);
    if (rf_exists(authority))
        curl_easy_setopt(curl, CURLOPT_CAINFO, authority);
    set_proxy(curl, model->profile);
    if (curl_easy_perform(curl) == CURLE_OK)
        curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    curl_easy_cleanup(curl);
    return status;
}

int rf_storage_append_only(const rf_node_model *model)
{
    const char *repository = model->profile->backup.repository;
    if (rf_starts_with(repository, "s3:"))
        return -1;
    if (!rf_starts_with(repository, "rest:"))
        return 0;
    const long status = delete_nothing(model, repository + strlen("rest:"));
    return status == HTTP_FORBIDDEN ? 1 : status == HTTP_OK || status == HTTP_NOT_FOUND ? 0 : -1;
}

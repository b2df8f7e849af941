/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/storage/ceph_client.h"

#include "base/core/memory.h"
#include "profiles/schema/profile.h"

bool rf_ceph_is_own(const json_t *pool)
{
    return rf_json_true(pool, "own");
}

char *rf_ceph_file(const json_t *pool, const char *suffix)
{
    if (rf_ceph_is_own(pool))
        return rf_format("/etc/ceph/ceph.%s", suffix);
    return rf_format(RF_POOL_RUN_DIR "/%s.%s", rf_json_field(pool, "name"), suffix);
}

#define CLIENT(pool, configuration) "--conf", configuration, "--id", rf_json_field(pool, "user")
#define IN_POOL(pool, configuration) RF_ARGV(CLIENT(pool, configuration), "--pool", rf_json_field(pool, "ceph_pool"))

int rf_ceph_change(const json_t *pool, const char *const *words, const char *input, rf_error **err)
{
    rf_autofree char *configuration = rf_ceph_file(pool, "conf");
    return rf_pool_change(words, IN_POOL(pool, configuration), input, err);
}

json_t *rf_ceph_query(const json_t *pool, const char *const *words, rf_error **err)
{
    rf_autofree char *configuration = rf_ceph_file(pool, "conf");
    rf_autofree char *text = rf_pool_ask(words, RF_ARGV(CLIENT(pool, configuration), "--format=json"), err);
    json_t *answer = text ? json_loads(text, 0, NULL) : NULL;
    if (text && !answer)
        rf_fail(err, RF_FAILED, "cannot parse the output of '%s %s'", words[0], words[1]);
    return answer;
}

char *rf_ceph_read(const json_t *pool, const char *const *words, rf_error **err)
{
    rf_autofree char *configuration = rf_ceph_file(pool, "conf");
    return rf_pool_ask_optional(words, IN_POOL(pool, configuration), err);
}

int rf_ceph_blocklist(const json_t *pool, const char *address, rf_error **err)
{
    const char *ten_years = "315360000";
    rf_autofree char *configuration = rf_ceph_file(pool, "conf");
    return rf_pool_change(RF_ARGV("ceph", CLIENT(pool, configuration)),
                          RF_ARGV("osd", "blocklist", "add", address, ten_years), NULL, err);
}

const char *rf_ceph_too_few_copies(const json_t *settings)
{
    const bool enough =
        rf_json_integer(settings, "size", 0) >= RF_CEPH_COPIES && rf_json_integer(settings, "min_size", 0) > 1;
    return enough ? NULL : "the pool's `size` is below 3, or its `min_size` below 2 (use 'sudo ceph osd pool set')";
}

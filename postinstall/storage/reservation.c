/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/storage/reservation.h"

#include "base/run/argv.h"
#include "postinstall/storage/kind.h"

#include <inttypes.h>
#include <string.h>

#define TYPE "--prout-type=5"
#define TYPE_NAME "Write Exclusive, registrants only"

enum { UNIT_ATTENTION = 6, CONFLICT = 24 }; /* exit statuses of sg3_utils(8) */
enum { ATTEMPTS = 8 };

/* Returns 1, or 0 for a reservation conflict. A target reports each event by refusing one command. */
static int persist(const char *device, const char *const *words, char **ret_output, rf_error **err)
{
    rf_autorunner rf_runner *runner = rf_runner_real();
    rf_autoargv struct rf_argv argv = {0};
    rf_autoresult struct rf_result result = {.status = UNIT_ATTENTION};
    rf_argv_list(&argv, RF_ARGV("sg_persist", "--no-inquiry", "--readonly", "--device", device)); /* no udev event */
    rf_argv_list(&argv, words);
    rf_argv_add(&argv, NULL);
    const struct rf_command command = {.argv = argv.words, .seconds = RF_POOL_ANSWER_SECONDS, .may_hang = true};
    for (int i = 0; i < ATTEMPTS && result.status == UNIT_ATTENTION; i++) {
        rf_result_clear(&result);
        if (rf_run_status(runner, &command, &result, err) < 0)
            return -1;
    }
    if (result.status && (result.status != CONFLICT || ret_output))
        return rf_fail(err, RF_FAILED, "a shared LUN needs persistent reservations, but sg_persist %s failed: %.*s",
                       words[1], (int)strcspn(result.err, "\n"), result.err);
    if (ret_output)
        *ret_output = RF_STEAL(result.out);
    return !result.status;
}

/* `option` may be NULL. */
static int act(const struct rf_registration *own, const char *action, uint64_t key, const char *option, rf_error **err)
{
    rf_autofree char *present = rf_format("--param-rk=%" PRIx64, own->key),
                     *subject = rf_format("--param-sark=%" PRIx64, key);
    return persist(own->device, RF_ARGV("--out", action, present, subject, option), NULL, err);
}

int rf_reservation_keys(const char *device, struct rf_reservation_keys *ret_keys, rf_error **err)
{
    rf_autofree char *text = NULL;
    ret_keys->count = 0;
    if (persist(device, RF_ARGV("--in", "--read-keys"), &text, err) < 0)
        return -1;
    for (char *rest = text, *line; ret_keys->count < RF_COUNT(ret_keys->items) && (line = strsep(&rest, "\n"));)
        ret_keys->count += sscanf(line, " 0x%" SCNx64, &ret_keys->items[ret_keys->count]) == 1;
    return 0;
}

int rf_reservation_register(struct rf_registration *own, rf_error **err)
{
    own->durable = act(own, "--register-ignore", own->key, "--param-aptpl", NULL) > 0;
    const int done = own->durable ? 1 : act(own, "--register-ignore", own->key, NULL, err);
    if (!done)
        return rf_fail(err, RF_FAILED, "another host has reserved the LUN");
    return done < 0 ? -1 : 0;
}

int rf_reservation_change(struct rf_registration *own, uint64_t key, rf_error **err)
{
    const int done = act(own, "--register", key, own->durable ? "--param-aptpl" : NULL, err);
    if (done > 0)
        own->key = key;
    return done;
}

static int is_reserved(const char *device, rf_error **err)
{
    rf_autofree char *text = NULL;
    return persist(device, RF_ARGV("--in", "--read-reservation"), &text, err) < 0 ? -1 : !!strstr(text, TYPE_NAME);
}

int rf_reservation_ensure(const struct rf_registration *own, rf_error **err)
{
    int reserved = is_reserved(own->device, err);
    if (!reserved)
        reserved = act(own, "--reserve", 0, TYPE, err) < 0 ? -1 : is_reserved(own->device, err);
    if (!reserved)
        return rf_fail(err, RF_FAILED, "cannot reserve the LUN; see 'sudo sg_persist --read-reservation %s'",
                       own->device);
    return reserved < 0 ? -1 : 0;
}

/* Some targets, such as tgt, cannot abort the victim's queued commands. */
int rf_reservation_preempt(const struct rf_registration *own, uint64_t victim, rf_error **err)
{
    return act(own, "--preempt-abort", victim, TYPE, NULL) < 0 && act(own, "--preempt", victim, TYPE, err) < 0 ? -1 : 0;
}

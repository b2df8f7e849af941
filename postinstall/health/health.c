/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Waiting for a healthy guest. */
#include "postinstall/health/health.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/health/booting.h"
#include "postinstall/health/guest_exec.h"
#include "postinstall/health/login_pass.h"
#include "postinstall/health/probe_record.h"
#include "postinstall/health/silence.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/model/record.h"
#include "postinstall/model/workers.h"
#include "postinstall/probe/probe.h"
#include "postinstall/secrets/ca.h"
#include "postinstall/secrets/secret.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <time.h>

enum {
    PAUSE_FACTOR = 4, /* pauses for so many times as long as the answer took: asking is work for a slow guest */
    PAUSE_MAX = 15,
    TELL_SECONDS =
        15, /* an unchanged answer is told again after this; consoles show it less often (base/run/repetition.h) */
    TAIL_BYTES = 3000,
};

static enum rf_health ask_one(const struct rf_node_guest *guest, const struct rf_recipe_probe *probe, rf_agent *agent,
                              unsigned seconds_max, char **ret_words)
{
    rf_autojson json_t *pass = rf_login_pass_begin(guest, probe);
    rf_autojson json_t *secrets = rf_secret_load(guest);
    rf_autojson json_t *directory_secrets = guest->directory ? rf_secret_kept(guest->directory) : NULL;
    rf_autofree char *ca_file = rf_ca_certificate_path(guest->node);
    struct rf_recipe_probe bounded = *probe;
    bounded.seconds = rf_guest_answer_seconds(guest, probe->seconds);
    if (seconds_max && bounded.seconds > seconds_max)
        bounded.seconds = seconds_max;
    rf_autoagent rf_agent *manager = probe->role == RF_ROLE_WORKER ? rf_agent_anywhere(rf_manager_of(guest)) : NULL;
    struct rf_probe_context context = {
        .agent = manager ?: agent,
        .name = guest->asked->name,
        .address = guest->address,
        .running = probe->ops == &rf_probe_running && rf_domain_running(guest, NULL) == 1,
        .settings = guest->settings,
        .secrets = secrets,
        .directory_secrets = directory_secrets,
        .proxy = guest->node->cluster ? guest->node->cluster->front_address : "127.0.0.1",
        .ca_file = rf_exists(ca_file) ? ca_file : NULL};
    const enum rf_health health = probe->ops->ask(&bounded, &context, ret_words);
    if (manager && health != RF_HEALTH_OK) {
        rf_autofree char *words = *ret_words;
        *ret_words = rf_format("manager %s: %s", guest->asked->joins, words);
    }
    rf_login_pass_end(guest, probe, pass, health, *ret_words);
    if (probe->ops == &rf_probe_agent && health == RF_HEALTH_OK)
        rf_booting_end(guest);
    return health;
}

static json_t *result_of(const struct rf_recipe_probe *probe, enum rf_health health, const char *words)
{
    return json_pack("{s:s,s:s,s:s}", "probe", probe->name, "state", rf_health_name(health), "words", words);
}

json_t *rf_health_ask(const struct rf_node_guest *guest, rf_agent *agent, unsigned seconds_max)
{
    json_t *results = json_array();
    for (size_t i = 0; i < guest->recipe->probes_count; i++) {
        const struct rf_recipe_probe *probe = &guest->recipe->probes[i];
        rf_autofree char *words = NULL;
        enum rf_health health = ask_one(guest, probe, agent, seconds_max, &words);
        json_array_append_new(results, result_of(probe, health, words));
    }
    return results;
}

bool rf_health_all_ok(const json_t *results, size_t probes)
{
    for (size_t i = 0; i < json_array_size(results); i++)
        if (!rf_json_is(json_array_get(results, i), "state", rf_health_name(RF_HEALTH_OK)))
            return false;
    return probes > 0 && json_array_size(results) == probes; /* one that is missing says nothing */
}

json_t *rf_health_recorded(const struct rf_node_guest *guest)
{
    return rf_record_load(rf_guest_record(guest, RF_REC_HEALTH));
}

static int record(const struct rf_node_guest *guest, json_t *results, rf_error **err)
{
    char now[32];
    time_t seconds = time(NULL);
    struct tm utc;
    strftime(now, sizeof(now), "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&seconds, &utc));
    rf_autojson json_t *health = json_pack("{s:s,s:O}", "since", now, "probes", results);
    return rf_record_save(rf_guest_record(guest, RF_REC_HEALTH), health, err);
}

char *rf_console_tail(const struct rf_node_guest *guest)
{
    rf_autofree char *path = rf_guest_console_path(guest);
    char buffer[TAIL_BYTES + 1];
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC);
    off_t size = fd < 0 ? -1 : lseek(fd, 0, SEEK_END);
    ssize_t got = size < 0 ? -1 : pread(fd, buffer, TAIL_BYTES, size > TAIL_BYTES ? size - TAIL_BYTES : 0);
    if (got <= 0)
        return rf_strdup("(the console is empty)");
    size_t kept = 0;
    for (ssize_t i = 0; i < got; i++)
        if (buffer[i] == '\n' || isprint((unsigned char)buffer[i]))
            buffer[kept++] = buffer[i];
    buffer[kept] = '\0';
    return rf_strdup(buffer);
}

/* `words` is NULL while the guest is booting. */
static void tell(struct rf_step_env *env, const struct rf_recipe_probe *probe, size_t done, size_t total,
                 enum rf_health health, const char *words)
{
    rf_autofree char *message =
        words ? rf_format("%s: %s (%s)", probe->name, words, rf_health_name(health)) : rf_strdup(RF_BOOTING_WORDS);
    rf_autojson json_t *extra =
        json_pack("{s:{s:s,s:s}}", "health", "probe", probe->name, "state", rf_health_name(health));
    rf_emit(env->events, &(struct rf_event){.step = env->step ? env->step->id : NULL,
                                            .title = env->step ? env->step->title : NULL,
                                            .state = RF_PROGRESS,
                                            .message = message,
                                            .seconds = rf_now() - env->started,
                                            .done = done,
                                            .total = total,
                                            .unit = "probes",
                                            .extra = extra});
}

void rf_health_announce(struct rf_step_env *env, const struct rf_node_guest *guest, size_t index)
{
    const struct rf_recipe_probe *probe = &guest->recipe->probes[index];
    if (probe->ops == &rf_probe_exec)
        tell(env, probe, index, guest->recipe->probes_count, RF_HEALTH_WAITING, "checking");
}

/* Nobody is told to remove the disk of a guest that was in use. */
static int give_up(const struct rf_node_guest *guest, const struct rf_recipe_probe *probe, const char *words,
                   const char *why, rf_error **err)
{
    const char *name = guest->asked->name;
    rf_autofree char *tail = rf_console_tail(guest);
    rf_autofree char *anew = rf_guest_settled(guest)
                                 ? NULL
                                 : rf_format(" (provisioning never finished; to recreate the guest, first run 'sudo "
                                             "virsh destroy %s' and 'richtfest guest delete %s --with-its-disk')",
                                             name, name);
    return rf_fail(
        err, RF_FAILED,
        "%s is unhealthy: %s: %s (%s); run 'richtfest apply --node' to check again%s; last console output:\n%s", name,
        probe->name, words, why, anew ? anew : "", tail);
}

/* A reset that libvirt refuses ends no waiting: it is told, and the time goes on. */
static void listen(struct rf_step_env *env, const struct rf_node_guest *guest, const struct rf_recipe_probe *probe,
                   struct rf_silence *silence)
{
    rf_autoerror rf_error *why = NULL;
    if (probe->ops != &rf_probe_agent || rf_silence_break(silence, env, guest, rf_now(), &why) >= 0)
        return;
    rf_autofree char *text = rf_error_text(why);
    tell(env, probe, 0, guest->recipe->probes_count, RF_HEALTH_WAITING, text);
}

static bool time_is_up(const struct rf_node_guest *guest, const struct rf_recipe_probe *probe,
                       struct rf_silence *silence, double begun)
{
    const double seconds = rf_guest_patience(guest, guest->recipe->health_seconds), now = rf_now();
    return probe->ops == &rf_probe_agent ? rf_silence_too_long(silence, guest, seconds, now) : now > begun + seconds;
}

static void pause_after(const struct rf_node_guest *guest, const struct rf_recipe_probe *probe, double asked)
{
    /* cloud-init runs for the whole provisioning, which frequent polling slows down under emulation. */
    const double least = probe->ops == &rf_probe_cloud_init ? rf_guest_answer_seconds(guest, 1) : 1;
    double seconds = (rf_now() - asked) * PAUSE_FACTOR;
    seconds = seconds < least ? least : seconds > PAUSE_MAX ? PAUSE_MAX : seconds;
    usleep((useconds_t)(seconds * 1e6));
}

/* Asks one probe until it says ok, which is added to `results` unless that is NULL. The time begins anew with each of them: a slow machine that gets on is left to its work, and one that
 * stands still is told as soon. */
static int wait_for(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *agent, size_t index,
                    json_t *results, rf_error **err)
{
    const double begun = rf_now();
    struct rf_silence silence = {0};
    const struct rf_recipe_probe *probe = &guest->recipe->probes[index];
    rf_autofree char *last = NULL;
    double told = 0;
    rf_health_announce(env, guest, index);
    for (;;) {
        rf_autofree char *words = NULL;
        const double asked = rf_now();
        enum rf_health health = ask_one(guest, probe, agent, 0, &words);
        bool changed = !last || strcmp(last, words) != 0;
        if (health == RF_HEALTH_OK || (changed && rf_now() - told > 1) || rf_now() - told > TELL_SECONDS) {
            const bool booting =
                probe->ops == &rf_probe_agent && health != RF_HEALTH_OK && rf_booting(guest, time(NULL));
            tell(env, probe, index + (health == RF_HEALTH_OK), guest->recipe->probes_count, health,
                 booting ? NULL : words);
            told = rf_now();
        }
        if (health == RF_HEALTH_OK) {
            if (results) /* one that JSON can't take is missing, so the guest counts as never asked: no failure */
                json_array_append_new(results, result_of(probe, health, words));
            return 0;
        }
        if (health == RF_HEALTH_BROKEN)
            return give_up(guest, probe, words, "waiting will not help", err);
        if (time_is_up(guest, probe, &silence, begun))
            return give_up(guest, probe, words, "timed out", err);
        if (rf_domain_running(guest, NULL) == 0)
            return give_up(guest, probe, words, "the guest has stopped", err);
        listen(env, guest, probe, &silence);
        free(last);
        last = RF_STEAL(words);
        pause_after(guest, probe, asked);
    }
}

int rf_health_wait(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *agent, rf_error **err)
{
    rf_autojson json_t *results = json_array();
    for (size_t i = 0; i < guest->recipe->probes_count; i++) {
        const struct rf_recipe_probe *probe = &guest->recipe->probes[i];
        /* The step's own check may have passed this login before a later probe failed. */
        rf_autofree char *passed = env->started > 0 ? rf_login_pass_since(guest, probe, env->started) : NULL;
        if (passed)
            json_array_append_new(results, result_of(probe, RF_HEALTH_OK, passed));
        else if (wait_for(env, guest, agent, i, results, err) < 0)
            return -1;
    }
    rf_probe_record(guest, results);
    rf_login_forget(guest); /* what the watch found before is mended */
    return record(guest, results, err);
}

int rf_health_wait_agent(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *agent, rf_error **err)
{
    for (size_t i = 0; i < guest->recipe->probes_count; i++)
        if (guest->recipe->probes[i].ops == &rf_probe_agent && wait_for(env, guest, agent, i, NULL, err) < 0)
            return -1;
    return 0;
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest upgrade. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "installer/run/session.h"
#include "postinstall/health/condition_record.h"
#include "postinstall/health/guest_exec.h"
#include "postinstall/libvirt/agent_libvirt.h"
#include "postinstall/operations/guest_upgrade.h"
#include "profiles/schema/patterns.h"

#include <string.h>

#define SPOOL RF_STATE_DIR "/report-update.spool"

enum { DEFAULT_SECONDS = 300, SECONDS_MAX = 86400 };

struct options {
    const char *release, *sha256, *timeout;
    bool packages_only, debian, no_reboot, json;
    struct rf_upgrade_scope scope;
};

static const struct rf_option known[] = {
    RF_OPTION_TEXT(struct options, release, "release", "URL", "upgrade the application to the release archive at URL"),
    RF_OPTION_TEXT(struct options, sha256, "sha256", "SUM", "verify that archive with this checksum"),
    RF_OPTION_FLAG(struct options, packages_only, "packages-only", "leave the application as it is"),
    RF_OPTION_FLAG(struct options, scope.same_major, "keep-major", "keep the application's major version"),
    RF_OPTION_FLAG(struct options, scope.no_apps, "no-apps", "do not look for new releases of Nextcloud's apps"),
    RF_OPTION_FLAG(struct options, debian, "debian", "move the guest to the node's newer Debian release"),
    RF_OPTION_FLAG(struct options, no_reboot, "no-reboot", "do not reboot the guest, even after a kernel update"),
    RF_OPTION_TEXT(struct options, timeout, "timeout", "SECONDS",
                   "wait this long for the reboot, and again for the probes (default: 300)"),
    RF_OPTION_FLAG(struct options, json, "json", "print events as JSON lines on standard output"),
    {0}};

/* The node comes first, because its recipes' programs are written for its release. */
static json_t *debian_release(void)
{
    rf_autofree char *text = NULL;
    char codename[32] = "";
    int version = 0;
    rf_read_file("/etc/os-release", 1 << 16, &text, NULL, NULL);
    for (char *rest = text, *line; (line = strsep(&rest, "\n"));) {
        sscanf(line, "VERSION_ID=\"%d", &version);
        sscanf(line, "VERSION_CODENAME=%31[a-z]", codename);
    }
    return json_pack("{s:{s:i,s:s}}", "debian", "version", version, "codename", codename);
}

/* Without --release, the one that the node's ISO pins for the recipe. The guest skips it unless it is newer. */
static json_t *choose_release(const struct options *options, const struct rf_node_guest *guest)
{
    if (options->debian)
        return debian_release();
    if (options->release)
        return json_pack("{s:s,s:s}", "url", options->release, "sha256", options->sha256);
    return options->packages_only ? NULL : rf_upgrade_pinned(guest);
}

static int upgrade_guest(const struct options *options, const struct rf_node_guest *guest, unsigned seconds)
{
    const rf_profile *profile = guest->node->profile;
    rf_autosession struct rf_session session;
    rf_autoerror rf_error *error = NULL;
    rf_session_open(&session, options->json ? RF_AUDIENCE_JSON : RF_AUDIENCE_TERMINAL, RF_STATE_EVENTS,
                    profile->node.id);
    rf_session_report(&session, NULL, profile->report.url, SPOOL);
    rf_autoagent rf_agent *agent = rf_agent_libvirt(guest->node->libvirt, guest->asked->name);
    rf_autojson json_t *release = choose_release(options, guest);
    const struct rf_guest_upgrade upgrade = {.guest = guest,
                                             .agent = agent,
                                             .release = release,
                                             .scope = options->scope,
                                             .latest = !options->debian && !options->release && !options->packages_only,
                                             .reboot = !options->no_reboot,
                                             .seconds = seconds ?: rf_guest_answer_seconds(guest, DEFAULT_SECONDS)};
    struct rf_step_env env = {.runner = session.runner, .events = session.events, .started = rf_now()};

    rf_emit_message(session.events, RF_STARTED, "Upgrading guest %s", guest->asked->name);
    rf_autofree char *caveat = NULL;
    const int result = rf_guest_upgrade(&env, &upgrade, &caveat, &error);
    if (result == 0)
        rf_condition_check(guest, agent, true, time(NULL)); /* records the new version */
    rf_autofree char *done =
        rf_format("%s %s%s%s", guest->asked->name, result ? "is unchanged and healthy" : "is upgraded and healthy",
                  caveat ? ", but " : "", caveat ?: "");
    rf_session_end(&session, error, done);
    return (int)rf_error_code(error);
}

static char *option_mistake(const struct options *options, unsigned *ret_seconds)
{
    char *end = NULL;
    const unsigned long seconds = options->timeout ? strtoul(options->timeout, &end, 10) : 0;
    if (options->timeout && (*end || !seconds || seconds > SECONDS_MAX))
        return rf_format("--timeout needs a number of seconds from 1 to %d", SECONDS_MAX);
    *ret_seconds = (unsigned)seconds;
    if (options->debian && (options->release || options->no_reboot))
        return rf_strdup("--debian excludes --release and --no-reboot");
    if ((options->scope.same_major || options->scope.no_apps) && (options->release || options->debian))
        return rf_strdup("--keep-major and --no-apps exclude --release and --debian");
    if (!options->release != !options->sha256)
        return rf_strdup("--release and --sha256 require each other");
    if (!options->release)
        return NULL;
    if (options->packages_only)
        return rf_strdup("--packages-only excludes --release");
    return rf_pattern_check(&rf_pattern_url, options->release) ?: rf_pattern_check(&rf_pattern_sha256, options->sha256);
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    rf_autoonnode struct rf_on_node node = {0};
    rf_error *error = NULL;
    unsigned seconds = 0;
    char **words;
    const int count = rf_read_options(self, argc, argv, &options, &words);
    if (count < 0)
        return RF_USAGE;
    rf_autofree char *mistake = count == 1 ? option_mistake(&options, &seconds) : rf_strdup("expected one guest");
    if (mistake)
        return rf_say_usage(self, "%s", mistake);
    if (rf_on_node_claim(&node, words[0], RF_OP_UPGRADE, &error) < 0)
        return rf_say_error(error);
    const struct rf_node_guest *guest = rf_node_guest_named(node.model, words[0]);
    if (!guest)
        return rf_say_usage(self, "the profile has no guest %s; see 'richtfest guest list'", words[0]);
    return upgrade_guest(&options, guest, seconds);
}

const struct rf_subcommand rf_cmd_guest_upgrade = {
    .name = "guest upgrade",
    .usage = "GUEST [--release URL --sha256 SUM | --packages-only | --debian] [--no-reboot] [--timeout SECONDS] …",
    .summary = "upgrade a guest's packages and application, and roll back if that fails",
    .options = known,
    .help = "Downloads everything, stops the application, takes a snapshot, upgrades, reboots the guest if required\n"
            "and runs its probes. Without --release, Nextcloud and its apps get the publisher's latest signed\n"
            "releases for its major version, and Dolibarr gets the release of the node's ISO, if that is newer.\n"
            "If there is nothing to install and no reboot to do, it changes nothing and takes no snapshot.\n"
            "What users have written since that snapshot is kept only in a second one, taken before the rollback.\n"
            "Exit status 2: the upgrade was refused, and nothing changed.\n"
            "Exit status 3: it failed; the message says whether the guest is unchanged or was rolled back.\n",
    .outlives_session = true,
    .run = run,
};

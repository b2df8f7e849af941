/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest guest upgrade. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/cli/frame.h"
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
    bool packages_only, debian, no_reboot;
    struct rf_upgrade_scope scope;
    unsigned seconds; /* the timeout, parsed */
};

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

static int upgrade_guest(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    const struct rf_node_guest *guest = rf_node_guest_named(call->node.model, call->words[0]);
    if (!guest)
        return rf_usage(call, "the profile has no guest %s; see 'richtfest guest list'", call->words[0]);
    const struct rf_session *session = rf_call_report(call, call->node.profile, SPOOL);
    rf_autoagent rf_agent *agent = rf_agent_libvirt(guest->node->libvirt, guest->asked->name);
    rf_autojson json_t *release = choose_release(options, guest);
    const struct rf_guest_upgrade upgrade = {.guest = guest,
                                             .agent = agent,
                                             .release = release,
                                             .scope = options->scope,
                                             .latest = !options->debian && !options->release && !options->packages_only,
                                             .reboot = !options->no_reboot,
                                             .seconds =
                                                 options->seconds ?: rf_guest_answer_seconds(guest, DEFAULT_SECONDS)};
    struct rf_step_env env = {.runner = session->runner, .events = session->events, .started = rf_now()};

    rf_emit_message(session->events, RF_STARTED, "Upgrading guest %s", guest->asked->name);
    rf_autofree char *caveat = NULL;
    const int result = rf_guest_upgrade(&env, &upgrade, &caveat, err);
    if (result == 0)
        rf_condition_check(guest, agent, true, time(NULL)); /* records the new version */
    rf_autofree char *done =
        rf_format("%s %s%s%s", guest->asked->name, result ? "is unchanged and healthy" : "is upgraded and healthy",
                  caveat ? ", but " : "", caveat ?: "");
    return rf_call_end(call, *err, done);
}

static char *option_mistake(struct options *options)
{
    char *end = NULL;
    const unsigned long seconds = options->timeout ? strtoul(options->timeout, &end, 10) : 0;
    if (options->timeout && (*end || !seconds || seconds > SECONDS_MAX))
        return rf_format("--timeout needs a number of seconds from 1 to %d", SECONDS_MAX);
    options->seconds = (unsigned)seconds;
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

static int check(struct rf_call *call)
{
    rf_autofree char *mistake = option_mistake(call->options);
    return mistake ? rf_usage(call, "%s", mistake) : 0;
}

const struct rf_subcommand rf_cmd_guest_upgrade = {
    RF_OPERATION("guest upgrade",
                 "GUEST [--release URL --sha256 SUM | --packages-only | --debian] [--no-reboot] [--timeout SECONDS] …",
                 upgrade_guest),
    .summary = "upgrade a guest's packages and application, and roll back if that fails",
    .help = "Downloads everything, stops the application, takes a snapshot, upgrades, reboots the guest if required\n"
            "and runs its probes. Without --release, Nextcloud and its apps get the publisher's latest signed\n"
            "releases for its major version, and Dolibarr gets the release of the node's ISO, if that is newer.\n"
            "If there is nothing to install and no reboot to do, it changes nothing and takes no snapshot.\n"
            "What users have written since that snapshot is kept only in a second one, taken before the rollback.\n"
            "Exit status 2: the upgrade was refused, and nothing changed.\n"
            "Exit status 3: it failed; the message says whether the guest is unchanged or was rolled back.\n",
    RF_OPTIONS(RF_TEXT(release, "release", "URL", "upgrade the application to the release archive at URL",
                       .effects = RF_GIVES_ROOT),
               RF_TEXT(sha256, "sha256", "SUM", "verify that archive with this checksum"),
               RF_FLAG(packages_only, "packages-only", "leave the application as it is"),
               RF_FLAG(scope.same_major, "keep-major", "keep the application's major version"),
               RF_FLAG(scope.no_apps, "no-apps", "do not look for new releases of Nextcloud's apps"),
               RF_FLAG(debian, "debian", "move the guest to the node's newer Debian release"),
               RF_FLAG(no_reboot, "no-reboot", "do not reboot the guest, even after a kernel update"),
               RF_TEXT(timeout, "timeout", "SECONDS",
                       "wait this long for the reboot, and again for the probes (default: 300)"),
               RF_OPTION_JSON("print events as JSON lines on standard output")),
    RF_ONE_GUEST,
    .check = check,
    RF_CLAIM(RF_OP_UPGRADE),
    .effects = RF_CHANGES_GUEST | RF_CHANGES_POWER,
    .outlives_session = true,
};

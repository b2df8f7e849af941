/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest image build: the ISO. */
#include "base/core/memory.h"
#include "image/builder/image.h"
#include "image/medium/image.h"
#include "installer/cli/subcommand.h"
#include "installer/run/session.h"

struct options {
    struct rf_image_options image;
    bool plan, json;
};

static const struct rf_option known[] = {
    RF_OPTION_TEXT(struct options, image.output, "output", "FILE",
                   "write the ISO to FILE, with FILE.sha256 and FILE.json (default: richtfest.iso)"),
    RF_OPTION_TEXT(
        struct options, image.cache, "cache", "DIR",
        "keep reusable build results in DIR (default: /var/cache/richtfest/build, or build/cache in a source tree)"),
    RF_OPTION_TEXT(struct options, image.mirror, "mirror", "URL",
                   "use this Debian archive in the build, node and guests (default: this machine's for the build, then "
                   "Debian's public one)"),
    RF_OPTION_TEXT(struct options, image.security_mirror, "security-mirror", "URL",
                   "use this security archive in the build, node and guests"),
    RF_OPTION_FLAG(struct options, image.no_security, "no-security", "build without the security archive"),
    RF_OPTION_FLAG(struct options, image.no_firmware, "no-firmware", "omit non-free device firmware and CPU microcode"),
    RF_OPTION_TEXT(struct options, image.with, "with", "ceph,zfs", "add what pools of these kinds need"),
    RF_OPTION_TEXT(struct options, image.suite, "suite", "NAME", "use this Debian release (only trixie is tested)"),
    RF_OPTION_TEXT(struct options, image.keyring, "keyring", "FILE", "verify the archive with these keys"),
    RF_OPTION_TEXT(struct options, image.source, "source", "DIR",
                   "use this source tree instead of the installed or surrounding one"),
    RF_OPTION_TEXT(struct options, image.recipes, "recipes", "DIR", "read the guest recipes from DIR"),
    RF_OPTION_TEXT(struct options, image.data, "data", "DIR", "read the image's data files from DIR"),
    RF_OPTION_TEXT(struct options, image.recipe, "recipe", "NAMES",
                   "include only the images of these recipes, as NAME,NAME (default: all)"),
    RF_OPTION_TEXT(struct options, image.guests_only, "guests-only", "DIR",
                   "write the guest images (base and overlays) to DIR instead of building an ISO"),
    RF_OPTION_TEXT(struct options, image.artefacts, "artefacts", "DIR",
                   "read manually supplied artefacts from DIR (default: artefacts next to the cache)"),
    RF_OPTION_TEXT(struct options, image.artefact_mirror, "artefact-mirror", "URL",
                   "try URL/FILE first for each artefact"),
    RF_OPTION_FLAG(struct options, image.pinned, "use-pins",
                   "use the pinned Nextcloud releases instead of the latest ones"),
    RF_OPTION_FLAG(struct options, image.refresh, "refresh",
                   "use current packages even if the cache has suitable ones"),
    RF_OPTION_FLAG(struct options, image.no_refresh, "no-refresh",
                   "use the cached packages and releases, however old they are"),
    RF_OPTION_TEXT(struct options, image.sign, "sign", "KEY", "sign the ISO with this SSH key, for `updates.signers`"),
    RF_OPTION_FLAG(struct options, plan, "dry-run", "print the steps and build nothing"),
    RF_OPTION_FLAG(struct options, plan, "plan", "same as --dry-run"),
    RF_OPTION_FLAG(struct options, json, "json", "print events as JSON lines, or the plan as JSON"),
    {0}};

static int build(struct options *options)
{
    rf_autofree char *kill_at = rf_session_kill_at();
    rf_autoerror rf_error *error = NULL;
    rf_autosession struct rf_session session;
    options->image.kill_at = kill_at;
    rf_session_open(&session, options->json ? RF_AUDIENCE_JSON : RF_AUDIENCE_TERMINAL, NULL, "build");
    if (options->plan) {
        rf_autofree char *text = NULL;
        if (rf_image_build_plan(&options->image, session.runner, options->json, &text, &error) < 0)
            return rf_say_error(RF_STEAL(error));
        fputs(text, stdout);
        return RF_OK;
    }
    struct rf_apply_summary summary = {0};
    int outcome = rf_image_build(&options->image, session.runner, session.events, &summary, &error);
    const char *made = options->image.guests_only ? options->image.guests_only
                       : options->image.output    ? options->image.output
                                                  : "richtfest.iso";
    rf_autofree char *done =
        rf_format("%s is ready (%zu steps done, %zu already up to date)", made, summary.applied, summary.skipped);
    rf_session_end(&session, error, done);
    return outcome < 0 ? (int)rf_error_code(error) : RF_OK;
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    struct options options = {0};
    if (!rf_read_options_only(self, argc, argv, &options))
        return RF_USAGE;
    return build(&options);
}

const struct rf_subcommand rf_cmd_image_build = {
    .name = "image build",
    .usage = "[--output FILE] [--cache DIR] [--mirror URL] [--suite NAME] …",
    .summary = "build the ISO: node root file system, guest images, boot loaders and manifest",
    .options = known,
    .help = "Requires root. 'richtfest artefact list' shows the artefacts.\n"
            "Exit status 2: this machine lacks tools, free space or the suite's key; all reasons are listed.\n",
    .run = run,
};

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest image build: the ISO. */
#include "base/core/memory.h"
#include "image/builder/image.h"
#include "installer/cli/frame.h"

struct options {
    struct rf_image_options image;
    bool plan;
};

static int build(struct rf_call *call, rf_error **err)
{
    struct options *options = call->options;
    rf_autofree char *kill_at = rf_session_kill_at();
    options->image.kill_at = kill_at;
    const struct rf_session *session = rf_call_session(call, NULL, "build");
    if (options->plan) {
        rf_autofree char *text = NULL;
        if (rf_image_build_plan(&options->image, session->runner, call->json, &text, err) < 0)
            return -1;
        fputs(text, stdout);
        return RF_OK;
    }
    struct rf_apply_summary summary = {0};
    rf_image_build(&options->image, session->runner, session->events, &summary, err);
    const char *made = options->image.guests_only ? options->image.guests_only
                       : options->image.output    ? options->image.output
                                                  : "richtfest.iso";
    rf_autofree char *done =
        rf_format("%s is ready (%zu steps done, %zu already up to date)", made, summary.applied, summary.skipped);
    return rf_call_end(call, *err, done);
}

const struct rf_subcommand rf_cmd_image_build = {
    RF_OPERATION("image build", "[--output FILE] [--cache DIR] [--mirror URL] [--suite NAME] …", build),
    .summary = "build the ISO: node root file system, guest images, boot loaders and manifest",
    .help = "Requires root. 'richtfest artefact list' shows the artefacts.\n"
            "Exit status 2: this machine lacks tools, free space or the suite's key; all reasons are listed.\n",
    RF_OPTIONS(
        RF_TEXT(image.output, "output", "FILE",
                "write the ISO to FILE, with FILE.sha256 and FILE.json (default: richtfest.iso)"),
        RF_TEXT(image.cache, "cache", "DIR",
                "keep reusable build results in DIR (default: /var/cache/richtfest/build, or build/cache in a source "
                "tree)"),
        RF_TEXT(image.mirror, "mirror", "URL",
                "use this Debian archive in the build, node and guests (default: this machine's for the build, then "
                "Debian's public one)"),
        RF_TEXT(image.security_mirror, "security-mirror", "URL",
                "use this security archive in the build, node and guests"),
        RF_FLAG(image.no_security, "no-security", "build without the security archive"),
        RF_FLAG(image.no_firmware, "no-firmware", "omit non-free device firmware and CPU microcode"),
        RF_TEXT(image.with, "with", "ceph,zfs", "add what pools of these kinds need"),
        RF_TEXT(image.suite, "suite", "NAME", "use this Debian release (only trixie is tested)"),
        RF_TEXT(image.keyring, "keyring", "FILE", "verify the archive with these keys"),
        RF_TEXT(image.source, "source", "DIR", "use this source tree instead of the installed or surrounding one"),
        RF_TEXT(image.recipes, "recipes", "DIR", "read the guest recipes from DIR"),
        RF_TEXT(image.data, "data", "DIR", "read the image's data files from DIR"),
        RF_TEXT(image.recipe, "recipe", "NAMES",
                "include only the images of these recipes, as NAME,NAME; the name "
                "'default' stands for all but optional ones, such as kubernetes (default: default)"),
        RF_TEXT(image.guests_only, "guests-only", "DIR",
                "write the guest images (base and overlays) to DIR instead of building an ISO"),
        RF_TEXT(image.artefacts, "artefacts", "DIR",
                "read manually supplied artefacts from DIR (default: artefacts next to the cache)"),
        RF_TEXT(image.artefact_mirror, "artefact-mirror", "URL", "try URL/FILE first for each artefact"),
        RF_FLAG(image.pinned, "use-pins", "use the pinned Nextcloud releases instead of the latest ones"),
        RF_FLAG(image.refresh, "refresh", "use current packages even if the cache has suitable ones"),
        RF_FLAG(image.no_refresh, "no-refresh", "use the cached packages and releases, however old they are"),
        RF_TEXT(image.sign, "sign", "KEY", "sign the ISO with this SSH key, for `updates.signers`"),
        RF_FLAG(plan, "dry-run", "print the steps and build nothing", .query = true,
                .effects = RF_WORKSTATION_ONLY | RF_USES_FILES),
        RF_FLAG(plan, "plan", "same as --dry-run"), RF_OPTION_JSON("print events as JSON lines, or the plan as JSON")),
    .effects = RF_WORKSTATION_ONLY | RF_USES_FILES | RF_GIVES_ROOT,
};

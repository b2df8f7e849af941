/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/upgrade_release.h"

#include "base/core/installed.h"
#include "base/core/memory.h"
#include "base/core/version.h"
#include "base/http/release_feed.h"
#include "postinstall/guest/artefact.h"

#include <string.h>

static json_t *pin_named(const rf_node_model *model, const char *name)
{
    rf_autojson json_t *artefacts = rf_artefacts_known(model->root); /* only `apply` has them in its model */
    for (size_t i = 0; i < json_array_size(artefacts); i++) {
        const json_t *artefact = json_array_get(artefacts, i);
        if (rf_json_is(artefact, "name", name))
            return json_pack("{s:s,s:s,s:s,s:O*,s:O*}", "url", rf_json_string(artefact, "url"), "sha256",
                             rf_json_string(artefact, "sha256"), "version", rf_json_string(artefact, "version"),
                             "mirrors", json_object_get(artefact, "mirrors"), "strip",
                             json_object_get(artefact, "strip"));
    }
    return NULL;
}

json_t *rf_upgrade_pinned(const struct rf_node_guest *guest)
{
    return pin_named(guest->node, guest->recipe->name);
}

/* The artefact RECIPE-APP. */
static json_t *app_pin(const struct rf_node_guest *guest, const char *app)
{
    rf_autofree char *artefact = rf_format("%s-%s", guest->recipe->name, app);
    return pin_named(guest->node, artefact);
}

/* For a recipe that follows no publisher. The guest skips those that are not newer than its own. */
static void add_pinned_apps(const struct rf_node_guest *guest, json_t *installed_apps, json_t *release)
{
    rf_autojson json_t *apps = json_array();
    const char *name;
    json_t *version;
    json_object_foreach(installed_apps, name, version)
    {
        rf_autojson json_t *pin = app_pin(guest, name);
        if (pin && json_object_set_new(pin, "name", json_string(name)) == 0)
            json_array_append(apps, pin);
    }
    if (json_array_size(apps))
        json_object_set(release, "apps", apps);
}

struct search {
    const struct rf_node_guest *guest;
    rf_feed *feed;
    const json_t *pin; /* of the server; NULL if it is for another major version */
    char **caveat;
};

static void add_caveat(char **caveat, const char *text)
{
    rf_append(caveat, "%s%s", *caveat ? "; " : "", text);
}

/* Only a refusal is a failure. Takes `error`. */
static int tolerate(const struct search *search, rf_error *error, const char *what, const char *advice, rf_error **err)
{
    rf_autofree char *why = rf_error_text(error);
    const bool refused = rf_error_code(error) != RF_FAILED;
    rf_error_free(error);
    if (refused)
        return rf_fail(err, RF_BAD_MACHINE, "%s; try again later, or %s", why, advice);
    if (!*search->caveat)
        *search->caveat = rf_format("%s may be outdated, because the latest release is unknown: %s", what, why);
    return 0;
}

/* The guest skips a release that is not newer than its own. `known` is the newer of `installed` and the pin. */
static json_t *find_server(const struct search *search, const char *installed, const char *known, rf_error **err)
{
    rf_error *error = NULL;
    rf_autofree char *first = rf_format("%u.0.0", rf_version_major(known));
    /* An administrator may pin a release before the update server offers it. */
    const char *oldest = rf_version_compare(installed, first) > 0 ? installed : first;
    rf_autojson json_t *release = rf_feed_server(search->feed, oldest, &error);
    if (release && rf_version_compare(rf_json_string(release, "version"), known) >= 0)
        return RF_STEAL(release);
    if (!release && tolerate(search, error, search->guest->recipe->title, "use --release or --packages-only", err) < 0)
        return NULL;
    return search->pin ? json_deep_copy(search->pin) : json_pack("{s:s}", "version", known);
}

/* For an app without a newer release. It stays installed, so this is no reason to withhold other upgrades. */
static void confirm_app(const struct search *search, const char *platform, const char *name)
{
    rf_autojson json_t *release = NULL;
    rf_autoerror rf_error *error = NULL;
    if (rf_feed_app(search->feed, platform, name, "0", &release, &error) > 0)
        return;
    rf_autofree char *why = rf_error_text(error);
    rf_autofree char *absent = rf_format("the app store has no release of %s for Nextcloud %s", name, platform);
    add_caveat(search->caveat, why ?: absent);
}

static int add_app(const struct search *search, const char *platform, const char *name, const char *version,
                   json_t *apps, rf_error **err)
{
    rf_autojson json_t *release = NULL;
    rf_error *error = NULL;
    const int found = rf_feed_app(search->feed, platform, name, version, &release, &error);
    if (found == 0)
        confirm_app(search, platform, name);
    if (found < 0) {
        if (tolerate(search, error, "its apps", "leave the apps out with --no-apps", err) < 0)
            return -1;
        release = search->pin ? app_pin(search->guest, name) : NULL;
    }
    if (release && json_object_set_new(release, "name", json_string(name)) == 0)
        json_array_append(apps, release);
    return 0;
}

static json_t *find_all(const struct search *search, const char *installed, json_t *installed_apps, const char *known,
                        rf_error **err)
{
    rf_autojson json_t *release = find_server(search, installed, known, err), *apps = json_array();
    const char *offered = rf_json_string(release, "version"), *name;
    json_t *version;
    if (!release)
        return NULL;
    const char *platform = rf_version_compare(offered, known) > 0 ? offered : known;
    json_object_foreach(installed_apps, name, version)
    {
        if (add_app(search, platform, name, json_string_value(version) ?: "0", apps, err) < 0)
            return NULL;
    }
    json_object_set(release, "apps", apps);
    return RF_STEAL(release);
}

/* Takes `release`, and returns it. */
static json_t *warn_if_vulnerable(const struct rf_node_guest *guest, const char *installed, json_t *release,
                                  char **ret_caveat)
{
    const char *offered = rf_json_string(release, "version"), *fixed_in = guest->recipe->publish.fixed_in;
    const char *result = rf_version_compare(offered, installed) > 0 ? offered : installed;
    if (fixed_in && rf_version_compare(result, fixed_in) < 0)
        *ret_caveat = rf_format("version %s has known vulnerabilities; install %s or later with --release "
                                "(" RF_DOCS "/how-to/keep-guests-current.md)",
                                result, fixed_in);
    return release;
}

json_t *rf_upgrade_latest(const struct rf_node_guest *guest, const json_t *installed, struct rf_upgrade_scope scope,
                          char **ret_caveat, rf_error **err)
{
    const char *version = rf_json_string(installed, "version");
    if (!rf_version_is_final(version)) {
        rf_fail(err, RF_BAD_MACHINE, "the guest reports no valid version of %s", guest->recipe->title);
        return NULL;
    }
    rf_autojson json_t *pin = rf_upgrade_pinned(guest);
    const char *pinned = rf_json_string(pin, "version") ?: "0";
    const unsigned major = rf_version_major(version);
    const bool usable =
        rf_version_major(pinned) == major || (rf_version_major(pinned) == major + 1 && !scope.same_major);
    if (!rf_feed_exists(guest->recipe->directory)) {
        json_t *chosen = pin && (usable || !scope.same_major) ? RF_STEAL(pin) : json_pack("{s:s}", "version", version);
        add_pinned_apps(guest, scope.no_apps ? NULL : json_object_get(installed, "apps"), chosen);
        return warn_if_vulnerable(guest, version, chosen, ret_caveat);
    }
    rf_autofeed rf_feed *feed = rf_feed_open(guest->recipe->directory, err);
    const struct search search = {.guest = guest, .feed = feed, .pin = usable ? pin : NULL, .caveat = ret_caveat};
    const char *known = usable && rf_version_compare(pinned, version) > 0 ? pinned : version;
    json_t *release =
        feed ? find_all(&search, version, scope.no_apps ? NULL : json_object_get(installed, "apps"), known, err) : NULL;
    rf_autofree char *behind =
        rf_format("%s cannot skip from %u to the ISO's %s; install the latest %u.x with --release",
                  guest->recipe->title, major, pinned, major + 1);
    if (release && !scope.same_major && rf_version_major(pinned) > major + 1)
        add_caveat(ret_caveat, behind);
    return release;
}

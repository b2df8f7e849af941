/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Follows the publisher's releases for the recipes that configure it. The artefact with the recipe's name is the
 * server, and each one named RECIPE-ID is the app ID. */
#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/core/version.h"
#include "base/http/release_feed.h"
#include "image/builder/build.h"
#include "image/cache/artefact_release.h"

#include <string.h>

static struct rf_artefact *named(rf_build *build, const char *name)
{
    return (struct rf_artefact *)rf_artefact_named(&build->artefacts, name);
}

/* Position 0 is the server. False after the last; `artefact` is NULL for one that is not an app. */
static bool followed_at(rf_build *build, const struct rf_image_recipe *recipe, size_t index, struct rf_followed *ret)
{
    struct rf_artefact *server = rf_feed_exists(recipe->directory) ? named(build, recipe->name) : NULL;
    const char *name = index ? recipe->artefacts[index - 1] : recipe->name;
    if (!server || !name)
        return false;
    const size_t length = strlen(recipe->name);
    const bool is_app = strncmp(name, recipe->name, length) == 0 && name[length] == '-';
    *ret = (struct rf_followed){.artefact = is_app || !index ? named(build, name) : NULL,
                                .app = is_app ? name + length + 1 : NULL,
                                .major = rf_version_major(server->version)};
    return true;
}

void rf_build_use_cached_releases(rf_build *build)
{
    struct rf_followed followed;
    for (size_t i = 0; i < build->recipes_count; i++) {
        rf_autofeed rf_feed *feed = rf_feed_open(build->recipes[i].directory, NULL);
        for (size_t j = 0; feed && followed_at(build, &build->recipes[i], j, &followed); j++)
            if (followed.artefact)
                rf_artefact_use_cached(&build->store, feed, &followed);
    }
}

static void return_to_pin(const rf_build *build, struct rf_artefact *artefact)
{
    rf_autoartefacts struct rf_artefacts pins = {0};
    rf_autoproblems rf_problems problems = {0};
    rf_artefacts_read(build->artefacts.file, &pins, &problems);
    struct rf_artefact *pin = problems.count ? NULL : (struct rf_artefact *)rf_artefact_named(&pins, artefact->name);
    if (!pin)
        return;
    const struct rf_artefact replaced = *artefact;
    *artefact = *pin;
    *pin = replaced;
}

static int find_app(rf_build *build, rf_feed *feed, const char *platform, const struct rf_followed *followed,
                    json_t **ret_release, rf_error **err)
{
    if (rf_feed_load_store(feed, platform, err) < 0 || rf_feed_check_revocations(feed, err) < 0)
        return -1;
    if (rf_artefact_drop_refused(&build->store, feed, followed, err) < 0) {
        return_to_pin(build, followed->artefact);
        return -1;
    }
    /* Also the release in use, whose certificate may be revoked, or which may not fit a newer server. */
    const int found = rf_feed_app(feed, platform, followed->app, "0", ret_release, err);
    if (found <= 0)
        return found ?: rf_fail(err, RF_FAILED, "the app store has no release for Nextcloud %s", platform);
    const char *latest = rf_json_string(*ret_release, "version");
    if (rf_version_compare(latest, followed->artefact->version) < 0)
        return rf_fail(err, RF_FAILED,
                       "the app store does not list it; its latest release for Nextcloud %s is %s (USE_PINS=1 builds "
                       "with the pins)",
                       platform, latest);
    return 0;
}

static int update(rf_build *build, rf_feed *feed, const char *platform, const struct rf_followed *followed,
                  struct rf_step_env *env, rf_error **err)
{
    if (rf_artefact_drop_damaged(&build->store, followed->artefact, env, err) < 0) {
        return_to_pin(build, followed->artefact);
        return -1;
    }
    const char *known = followed->artefact->version;
    rf_autojson json_t *release = followed->app ? NULL : rf_feed_server(feed, known, err);
    if (followed->app ? find_app(build, feed, platform, followed, &release, err) < 0 : !release)
        return -1;
    if (rf_version_compare(rf_json_string(release, "version"), known) == 0)
        return 0;
    if (rf_artefact_use_release(&build->store, followed, release, env, err) < 0)
        return rf_wrap(err, "cannot use release %s", rf_json_string(release, "version"));
    return 0;
}

/* Returns whether a release was refused. */
static bool follow(rf_build *build, rf_feed *feed, const char *platform, const struct rf_followed *followed,
                   rf_runner *runner, rf_events *events)
{
    const struct rf_artefact *artefact = followed->artefact;
    rf_autofree char *id = rf_format("release/%s", artefact->name);
    rf_autofree char *title = rf_format("Find the latest release of %s", artefact->name);
    const struct rf_step step = {.id = id, .title = title};
    struct rf_step_env env = {.runner = runner, .events = events, .step = &step, .started = rf_now()};
    rf_autoerror rf_error *error = NULL;
    rf_build_tell(events, &step, RF_STARTED, -1, NULL);
    update(build, feed, platform, followed, &env, &error);
    rf_autofree char *why = rf_error_text(error);
    rf_build_tell(events, &step, why ? RF_WAITING : RF_DONE, rf_now() - env.started, why ?: artefact->version);
    if (why)
        rf_append(&build->outdated, "%s stays at %s, which may be outdated: %s\n", artefact->name, artefact->version,
                  why);
    return rf_error_code(error) == RF_BAD_MACHINE;
}

static bool is_chosen(char *const *names, const char *name)
{
    for (size_t i = 0; names && names[i]; i++)
        if (strcmp(names[i], name) == 0)
            return true;
    return !names || !names[0];
}

int rf_build_follow(rf_build *build, char *const *names, rf_runner *runner, rf_events *events, rf_error **err)
{
    int refused = 0;
    struct rf_followed followed;
    for (size_t i = 0; i < build->recipes_count; i++) {
        const struct rf_image_recipe *recipe = &build->recipes[i];
        if (!recipe->wanted || !rf_feed_exists(recipe->directory))
            continue;
        rf_autofeed rf_feed *feed = rf_feed_open(recipe->directory, err);
        if (!feed)
            return -1;
        for (size_t j = 0; followed_at(build, recipe, j, &followed); j++)
            if (followed.artefact && is_chosen(names, followed.artefact->name))
                refused += follow(build, feed, named(build, recipe->name)->version, &followed, runner, events);
    }
    return refused;
}

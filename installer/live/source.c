/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/live/source.h"

#include "base/core/memory.h"
#include "base/http/fetch.h"
#include "image/medium/signers.h"
#include "installer/live/clock.h"
#include "installer/live/source_url.h"
#include "installer/run/addresses.h"
#include "installer/run/cmdline.h"
#include "installer/run/live_network.h"
#include "profiles/schema/profile.h"
#include "raid/inventory/inventory.h"

#include <string.h>
#include <strings.h>

enum { NETWORK_SECONDS = 20 }; /* what DHCP may take without a word on the console */

enum { ONE_TRY_SECONDS = 30 };

#define HOW_TO                                                                                                         \
    "reboot, press e in the boot menu and append richtfest.profile=URL to the line "                                   \
    "that starts with linux; or embed the URL with `richtfest image customize --profile-url URL ISO`; "                \
    "or attach a volume labelled " RF_VOLUME_LABEL " that holds " RF_VOLUME_PROFILE

#define VOLUME_ARGUMENT "volume" /* as the value of richtfest.profile: use the volume, on any kind of disk */

/* 1 found, 0 has nothing, -1 has something that can't be used. */
struct source_ops {
    const char *name;
    int (*find)(rf_runner *runner, struct rf_source *source, rf_error **err);
};

static int use_url(const char *url, const char *where, struct rf_source *source, rf_error **err)
{
    rf_autoerror rf_error *error = NULL;
    if (rf_url_check(url, &error) < 0)
        return rf_fail_from(err, RF_BAD_PROFILE, error, "%s", where);
    char id[RF_UUID_TEXT];
    rf_source_id_url(url, id);
    source->url = rf_strdup(url);
    source->name = rf_url_public(url);
    source->id = rf_strdup(id);
    return 1;
}

static int use_volume(rf_runner *runner, bool fixed_disks, struct rf_source *source, rf_error **err)
{
    source->wants_volume = true;
    if (rf_profile_volume_open(runner, fixed_disks, &source->volume, err) < 0)
        return -1;
    if (!source->volume.device)
        return rf_fail(err, RF_BAD_PROFILE, "no profile: " HOW_TO "%s",
                       source->volume.notes ? source->volume.notes : "");
    source->name = rf_format("%s:" RF_VOLUME_PROFILE, source->volume.device);
    if (rf_profile_volume_read(RF_VOLUME_PROFILE, RF_PROFILE_MAX, &source->text, &source->size, err) < 0 ||
        (source->region.signers && rf_profile_volume_read(RF_VOLUME_PROFILE RF_SIGNATURE_SUFFIX, RF_SIGNATURE_MAX,
                                                          &source->signature, NULL, err) < 0))
        return -1;
    return source->text ? 1 : rf_fail(err, RF_BAD_PROFILE, "%s has disappeared", source->name);
}

static int from_kernel(rf_runner *runner, struct rf_source *source, rf_error **err)
{
    rf_autofree char *url = rf_cmdline("richtfest.profile");
    if (url && strcmp(url, VOLUME_ARGUMENT) == 0)
        return use_volume(runner, true, source, err);
    return url ? use_url(url, "richtfest.profile on the kernel command line", source, err) : 0;
}

static int from_region(rf_runner *runner, struct rf_source *source, rf_error **err)
{
    (void)runner;
    struct rf_region *region = &source->region;
    if (region->profile_url)
        return use_url(region->profile_url, "the profile URL on the medium", source, err);
    if (!region->profile)
        return 0;
    /* The identity needs the node's id, which only the parsed profile has: set by rf_source_identify. */
    source->name = rf_strdup(region->name ? region->name : "profile on the medium");
    source->text = RF_STEAL(region->profile);
    source->size = region->profile_size;
    source->signature = RF_STEAL(region->signature);
    return 1;
}

static int from_volume(rf_runner *runner, struct rf_source *source, rf_error **err)
{
    return use_volume(runner, source->region.signers != NULL, source, err);
}

static const struct source_ops sources[] = {
    {"kernel command line", from_kernel},
    {"medium", from_region},
    {"volume", from_volume},
};

int rf_source_find(const char *medium, rf_runner *runner, struct rf_source *source, rf_error **err)
{
    /* Required for every source: a region that cannot be read may have held allowed signers. */
    rf_autofree char *path = rf_format("%s" RF_REGION_FILE, medium);
    int found = rf_region_read(path, &source->region, err);
    for (size_t i = 0; found == 0 && i < RF_COUNT(sources); i++)
        found = sources[i].find(runner, source, err);
    return found > 0 ? 0 : -1;
}

struct waiting {
    const struct rf_source *source;
    const char *medium;
    struct rf_session *session;
};

static bool tell(void *data, unsigned attempt, const char *why, unsigned pause)
{
    const struct waiting *waiting = data;
    rf_autofree char *addresses = rf_addresses_text();
    rf_emit_message(waiting->session->events, RF_WAITING,
                    "for the profile %s: %s (attempt %u, next in %u s; this machine: %s)", waiting->source->name, why,
                    attempt, pause, addresses);
    rf_live_network_select(waiting->session); /* a cable may have been plugged in meanwhile */
    return true;
}

static bool mend_clock(void *data, const char *why)
{
    const struct waiting *waiting = data;
    return rf_clock_mend(waiting->session, waiting->medium, why);
}

/* Credentials go only to the server that the ISO names, even if the kernel command line names another. */
static struct rf_fetch request(const struct rf_source *source, const char *url, size_t max)
{
    const struct rf_region *region = &source->region;
    return (struct rf_fetch){.url = url,
                             .max = max,
                             .seconds = ONE_TRY_SECONDS,
                             .credentials = {region->profile_url, region->token, region->client_identity}};
}

static int fill_placeholders(struct rf_source *source, rf_error **err)
{
    if (!rf_url_has_placeholder(source->url))
        return 0;
    rf_automachine rf_machine *machine = rf_alloc(sizeof(*machine));
    rf_inventory_system("", machine);
    rf_inventory_nics("", machine);
    machine->network = rf_network_inventory();
    char *url = NULL;
    if (rf_source_url_expand(source->url, machine, &url, err) < 0)
        return -1;
    free(source->url);
    free(source->name);
    source->url = url;
    source->name = rf_url_public(url);
    return 0;
}

/* A server that cannot serve a second file, for example behind a presigned URL, serves `cat PROFILE PROFILE.sig`. */
static void split_signature(struct rf_source *source)
{
    char *start = strstr(source->text, RF_SIGNATURE_BEGIN);
    if (!start)
        return;
    source->signature = rf_strdup(start);
    source->size = (size_t)(start - source->text);
    *start = '\0';
}

static int download(struct rf_source *source, struct rf_fetch *fetch, rf_error **err)
{
    if (rf_fetch(fetch, &source->text, &source->size, err) < 0)
        return -1;
    if (source->region.signers)
        split_signature(source);
    if (!source->region.signers || source->signature)
        return 0;
    rf_autosecret char *url = rf_source_url_signature(source->url);
    struct rf_fetch second = *fetch;
    second.url = url;
    second.max = RF_SIGNATURE_MAX;
    if (rf_fetch(&second, &source->signature, NULL, err) < 0)
        return rf_wrap(err, "this ISO accepts only signed profiles; publish the signature next to the profile");
    return 0;
}

int rf_source_fetch(struct rf_source *source, const char *medium, struct rf_session *session, rf_error **err)
{
    if (source->text)
        return 0;
    struct waiting waiting = {source, medium, session};
    rf_live_network_select(session);
    if (!rf_addresses_wait(NETWORK_SECONDS)) {
        rf_autofree char *addresses = rf_addresses_text();
        rf_emit_message(session->events, RF_WAITING,
                        "for a network: no address by DHCP yet (this machine: %s); without DHCP, boot with "
                        "ip=ADDRESS::GATEWAY:PREFIX:::none or use `richtfest image customize --ip`",
                        addresses);
    }
    if (fill_placeholders(source, err) < 0)
        return -1;
    struct rf_fetch fetch = request(source, source->url, RF_PROFILE_MAX);
    fetch.pause_max = 15;
    fetch.waiting = tell;
    fetch.mend_clock = mend_clock;
    fetch.data = &waiting;
    return download(source, &fetch, err);
}

int rf_source_verify(struct rf_source *source, rf_error **err)
{
    const char *signers = source->region.signers;
    if (signers && rf_signers_verify(signers, source->text, source->size, source->signature, &source->signer, err) < 0)
        return rf_wrap(err, "refusing %s", source->name);
    return 0;
}

void rf_source_announce(const struct rf_source *source, rf_events *events)
{
    if (source->signer)
        rf_emit_message(events, RF_PROGRESS, "%s is signed by %s", source->name, source->signer);
    else if (source->volume.device)
        rf_emit_message(events, RF_PROGRESS, "using the profile %s", source->name);
    else if (source->url && strncasecmp(source->url, "http:", 5) == 0)
        rf_emit_message(events, RF_PROGRESS,
                        "warning: %s was fetched by plain HTTP and no signature was checked, so anyone on the network "
                        "path could have changed it; use `richtfest image customize --allowed-signers` or HTTPS",
                        source->name);
}

bool rf_source_changed(const struct rf_source *source)
{
    rf_autosource struct rf_source now = {0};
    struct rf_fetch fetch = request(source, source->url, RF_PROFILE_MAX);
    fetch.attempts = 1;
    rf_live_network_reset_proxy();
    if (!source->url || rf_fetch(&fetch, &now.text, &now.size, NULL) < 0)
        return false;
    if (source->region.signers)
        split_signature(&now);
    return !source->text || now.size != source->size || memcmp(now.text, source->text, now.size) != 0;
}

void rf_source_identify(struct rf_source *source, const char *node_id)
{
    char id[RF_UUID_TEXT];
    if (source->id)
        return;
    rf_source_id_node(node_id, id);
    source->id = rf_strdup(id);
}

void rf_source_clear(struct rf_source *source)
{
    free(source->url);
    rf_free_secret(source->text); /* a profile may hold a report URL with a token */
    free(source->name);
    free(source->id);
    free(source->signature);
    free(source->signer);
    rf_region_clear(&source->region);
    rf_profile_volume_close(&source->volume);
    *source = (struct rf_source){0};
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/health/outage.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/health/login_look.h"
#include "postinstall/health/probe_record.h"
#include "postinstall/health/status_ask.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/libvirt.h"
#include "postinstall/libvirt/off.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/record.h"
#include "postinstall/probe/probe.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* How many looks in a row have found it not well, and one more when somebody was told; there is no file as long as it is well. */

static void write_count(const struct rf_node_guest *guest, unsigned long looks)
{
    rf_autofree char *text = rf_format("%lu\n", looks);
    rf_record_write(rf_guest_record(guest, RF_REC_OUTAGE), text, NULL); /* else it is told again */
}

enum rf_outage rf_outage_note(const struct rf_node_guest *guest, bool well, bool at_once)
{
    rf_autofree char *known = rf_record_line(rf_guest_record(guest, RF_REC_OUTAGE));
    const unsigned long before = known ? strtoul(known, NULL, 10) : 0;
    if (well && before >= RF_OUTAGE_LOOKS)
        return RF_OUTAGE_OVER;
    if (well)
        rf_record_remove(rf_guest_record(guest, RF_REC_OUTAGE), NULL);
    if (well || before > RF_OUTAGE_LOOKS)
        return RF_OUTAGE_NO_NEWS;
    const unsigned long now = at_once || before + 1 > RF_OUTAGE_LOOKS ? RF_OUTAGE_LOOKS : before + 1;
    write_count(guest, now);
    return now == RF_OUTAGE_LOOKS ? RF_OUTAGE_BEGUN : RF_OUTAGE_NO_NEWS;
}

char *rf_outage_message(const struct rf_node_guest *guest)
{
    rf_autofree char *looks = rf_record_line(rf_guest_record(guest, RF_REC_OUTAGE));
    if (!looks || strtoul(looks, NULL, 10) < RF_OUTAGE_LOOKS)
        return NULL;
    return rf_record_line(rf_guest_record(guest, RF_REC_OUTAGE_MESSAGE))
               ?: rf_format("%s is unhealthy", guest->asked->name);
}

void rf_outage_told(const rf_node_model *model, const json_t *news)
{
    for (size_t i = 0; i < json_array_size(news); i++) {
        const json_t *one = json_array_get(news, i);
        const struct rf_node_guest *guest = rf_node_guest_named(model, rf_json_string(one, "guest"));
        if (rf_json_true(one, "over"))
            rf_record_remove(rf_guest_record(guest, RF_REC_OUTAGE), NULL);
        else
            write_count(guest, RF_OUTAGE_LOOKS + 1);
    }
}

/* None of its probes can be well, and since when is known afterwards. */
static void record_off(const struct rf_node_guest *guest, const char *words)
{
    rf_autojson json_t *probes = json_array();
    for (size_t i = 0; i < guest->recipe->probes_count; i++)
        json_array_append_new(probes, json_pack("{s:s,s:s,s:s}", "probe", guest->recipe->probes[i].name, "state",
                                                rf_health_name(RF_HEALTH_WAITING), "words", words));
    rf_probe_record(guest, probes);
}

/* Every member has the records of all guests, but only a guest's host monitors it. */
static bool monitored(const struct rf_node_guest *guest)
{
    return rf_guest_settled(guest) && !rf_guest_stopped(guest) && rf_guest_is_local(guest) &&
           rf_guest_placement(guest) != RF_GUEST_MOVING;
}

static json_t *look_at(const struct rf_node_guest *guest, virConnectPtr connection, const json_t *probes)
{
    rf_autodomain virDomainPtr domain = NULL;
    const char *words;
    if (!monitored(guest) || rf_domain_find(connection, guest->asked->name, &domain, NULL) < 0)
        return json_null();
    const enum rf_off off = rf_off_why(domain, &words);
    if (off != RF_OFF_RUNS) {
        record_off(guest, words);
        rf_login_forget(guest);
        return json_pack("{s:b,s:s,s:b}", "well", 0, "words", words, "died", off == RF_OFF_DIED);
    }
    if (!json_array_size(probes) && rf_status_asks(guest, RF_ASK_BY_NODE))
        return json_null(); /* it was started since it was to be asked: that it runs is not yet that it is well */
    rf_autofree char *wrong = rf_login_first_wrong(guest, probes, false),
                     *login = rf_login_wrong(guest, probes, wrong == NULL);
    return json_pack("{s:b,s:s*}", "well", !wrong && !login, "words", wrong ? wrong : login);
}

/* Without libvirt nobody knows how a guest is, nor starts it again. */
static json_t *look_in_vain(const struct rf_node_guest *guest, const char *why)
{
    if (!monitored(guest))
        return json_null();
    return json_pack("{s:b,s:s+}", "well", 0, "words", "state unknown: ", why);
}

static enum rf_ask quick(const struct rf_node_guest *guest)
{
    (void)guest;
    return RF_ASK_BY_NODE;
}

json_t *rf_outage_look(const rf_node_model *model)
{
    json_t *looks = json_array();
    rf_autoerror rf_error *why = NULL;
    virConnectPtr connection = rf_libvirt_connect(model->libvirt, &why);
    rf_autofree char *text = rf_error_text(why);
    rf_autojson json_t *probes = connection ? rf_status_ask_all(model, quick) : NULL;
    for (size_t i = 0; i < model->guests_count; i++)
        json_array_append_new(looks, connection ? look_at(&model->guests[i], connection, json_array_get(probes, i))
                                                : look_in_vain(&model->guests[i], text));
    return looks;
}

json_t *rf_outage_look_dead(const rf_node_model *model)
{
    json_t *looks = json_array();
    virConnectPtr connection = rf_libvirt_connect(model->libvirt, NULL);
    for (size_t i = 0; connection && i < model->guests_count; i++) {
        const struct rf_node_guest *guest = &model->guests[i];
        rf_autodomain virDomainPtr domain = NULL;
        const char *words;
        const bool died = monitored(guest) && rf_domain_find(connection, guest->asked->name, &domain, NULL) == 1 &&
                          rf_off_why(domain, &words) == RF_OFF_DIED;
        json_array_append_new(looks,
                              died ? json_pack("{s:b,s:s,s:b}", "well", 0, "words", words, "died", 1) : json_null());
    }
    return looks;
}

/* "; it was started again" */
static char *start_again(const struct rf_node_guest *guest, bool alone)
{
    struct rf_step_env env = {0};
    rf_autoerror rf_error *error = NULL;
    if (rf_guest_placement(guest) == RF_GUEST_HA)
        return rf_strdup("; Pacemaker restarts it");
    rf_autolock struct rf_lock claim = {0};
    const int taken = alone ? rf_guest_claim_try(guest->node, guest->asked->name, RF_OP_START, &claim, &error) : 0;
    if (!taken)
        return rf_strdup("; it will be restarted when the current run on this node has finished");
    if (taken > 0 && rf_step_start.apply(&env, guest, &error) == 0)
        return rf_strdup("; it was restarted");
    rf_autofree char *why = rf_error_text(error);
    return rf_format("; the restart failed: %s", why);
}

json_t *rf_outage_judge(const rf_node_model *model, const json_t *looks, bool alone)
{
    json_t *news = json_array();
    for (size_t i = 0; i < json_array_size(looks); i++) {
        const struct rf_node_guest *guest = &model->guests[i];
        const json_t *look = json_array_get(looks, i);
        if (!json_is_object(look))
            continue;
        const bool well = rf_json_true(look, "well"), died = rf_json_true(look, "died");
        const enum rf_outage outage = rf_outage_note(guest, well, died); /* first: who runs again leaves no trace */
        rf_autofree char *then = died ? start_again(guest, alone) : rf_strdup("");
        if (outage == RF_OUTAGE_NO_NEWS)
            continue;
        rf_autofree char *message =
            well ? rf_format("%s is healthy again", guest->asked->name)
                 : rf_format("%s is unhealthy: %s%s", guest->asked->name, rf_json_string(look, "words"), then);
        if (well)
            rf_record_remove(rf_guest_record(guest, RF_REC_OUTAGE_MESSAGE), NULL);
        else
            rf_record_write(rf_guest_record(guest, RF_REC_OUTAGE_MESSAGE), message, NULL);
        json_array_append_new(
            news, json_pack("{s:s,s:b,s:s}", "guest", guest->asked->name, "over", well, "message", message));
    }
    return news;
}

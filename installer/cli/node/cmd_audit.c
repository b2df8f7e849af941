/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest audit, and what PAM and systemd run for the audit log. */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/cli/frame.h"
#include "installer/run/actor.h"
#include "installer/run/audit.h"
#include "installer/run/audit_delivery.h"
#include "installer/run/audit_log.h"
#include "installer/run/audit_unwritten.h"
#include "profiles/values/sshkey.h"

#include <fnmatch.h>
#include <string.h>

enum { GAPS_PER_ENTRY = 100, FOLD_SECONDS = 3600 };

struct options {
    const char *limit;
    long count; /* the limit, parsed */
    bool raw, acknowledge;
};

static void print_entries(const json_t *entries)
{
    for (size_t i = 0; i < json_array_size(entries); i++) {
        rf_autofree char *text = rf_audit_entry_text(json_array_get(entries, i));
        puts(text);
    }
}

static void record_acknowledgement(json_t *gaps)
{
    rf_autojson json_t *actor = rf_actor(), *ids = json_array();
    rf_autofree char *message = rf_strdup("acknowledged the gaps before these entries:");
    for (void *at = json_object_iter(gaps); at; at = json_object_iter_next(gaps, at)) {
        json_array_append_new(ids, json_string(json_object_iter_key(at)));
        rf_append(&message, " %lld", json_integer_value(json_object_iter_value(at)));
    }
    json_object_set(actor, "gaps", ids);
    if (json_array_size(ids))
        rf_audit_record(actor, RF_AUDIT_ACKNOWLEDGED, message);
    json_object_clear(gaps);
}

static void acknowledge(void)
{
    rf_autofree char *lines = rf_audit_read(RF_STATE_DIR, NULL);
    rf_autochain struct rf_audit_chain chain = {0};
    rf_autojson json_t *open = json_object();
    if (lines)
        rf_audit_chain_read(&chain, lines);
    for (void *at = json_object_iter(chain.gaps); at; at = json_object_iter_next(chain.gaps, at)) {
        if (!json_object_get(chain.acknowledged, json_object_iter_key(at)))
            json_object_set(open, json_object_iter_key(at), json_object_iter_value(at));
        if (json_object_size(open) == GAPS_PER_ENTRY)
            record_acknowledgement(open);
    }
    record_acknowledgement(open);
    rf_autofree char *lost = rf_read_line(RF_AUDIT_LOST);
    rf_autofree char *message = rf_format("acknowledged that report.url lacks entries %s", lost ?: "");
    if (lost && rf_remove_file(RF_AUDIT_LOST, NULL) == 0)
        rf_audit_record(NULL, "loss-acknowledged", message);
    rf_audit_unwritten_acknowledge();
}

static int check(struct rf_call *call)
{
    struct options *options = call->options;
    char *end;
    options->count = strtol(options->limit, &end, 10);
    return *end || options->count < 1 ? rf_usage(call, "--limit needs a positive number") : 0;
}

static int show(struct rf_call *call, rf_error **err)
{
    const struct options *options = call->options;
    if (options->acknowledge)
        acknowledge();
    rf_autofree char *lines = rf_audit_read(RF_STATE_DIR, err);
    if (!lines)
        return -1;
    if (options->raw)
        return fputs(lines, stdout) < 0 ? RF_FAILED : RF_OK;
    rf_autochain struct rf_audit_chain chain = {.limit = (size_t)options->count};
    rf_audit_chain_read(&chain, lines);
    rf_call_print(call, rf_audit_chain_entries(&chain), print_entries);
    rf_autofree char *gap = rf_audit_chain_gaps(&chain, chain.acknowledged);
    rf_autofree char *unwritten = rf_audit_unwritten();
    if (unwritten)
        return rf_fail(err, RF_FAILED, "%s", unwritten);
    return gap ? rf_fail(err, RF_FAILED, "entries before number %s are missing or altered", gap) : 0;
}

/* sshd gives PAM a line for each method that succeeded: "publickey TYPE BASE64". */
static char *login_key(void)
{
    const char *method = strstr(getenv("SSH_AUTH_INFO_0") ?: "", "publickey ");
    rf_autofree char *line = method ? rf_format("%.*s", (int)strcspn(method, "\n"), method) : NULL;
    return line ? rf_ssh_key_fingerprint(strchr(line, ' ') + 1) : NULL;
}

static int login(struct rf_call *call, rf_error **err)
{
    (void)call;
    (void)err;
    rf_autofree char *unit = rf_actor_unit(), *key = login_key();
    rf_autofree char *message = rf_format("logged in (%s)", getenv("PAM_SERVICE") ?: "unknown");
    const char *host = getenv("PAM_RHOST");
    if (host && fnmatch("::ffff:*.*", host, 0) == 0) /* Cockpit's form of an IPv4 address */
        host += strlen("::ffff:");
    rf_autojson json_t *actor =
        json_pack("{s:o,s:s*,s:o}", "admin", rf_json_lossy(getenv("PAM_USER") ?: "unknown"), "key", key, "source",
                  rf_json_lossy(host && *host ? host : getenv("PAM_TTY")));
    if (rf_node_check(NULL) < 0)
        return RF_BAD_MACHINE;
    if (fnmatch("session-*.scope", unit, 0) == 0)
        rf_actor_record(unit, actor, NULL);
    /* Polling by `fleet status` would otherwise push the other entries out of the log. */
    json_object_set_new(actor, "action", json_string("login"));
    if (!key || !rf_audit_repeats(RF_STATE_DIR, actor, time(NULL) - FOLD_SECONDS))
        rf_audit_record(actor, "login", message);
    return RF_OK;
}

const struct rf_subcommand rf_cmd_audit = {
    RF_COMMAND("audit", "[--limit N] [--json | --raw] [--acknowledge]", show),
    .summary = "list who logged in and who changed or exported what",
    .help = "Exit status 3: entries are missing or altered.\n",
    RF_OPTIONS(RF_TEXT(limit, "limit", "N", "print the last N entries (default: 50)"),
               RF_OPTION_JSON("print the entries as a JSON array"),
               RF_FLAG(raw, "raw", "print the whole log as it is hashed"),
               RF_FLAG(acknowledge, "acknowledge", "clear the alert about the present gaps; this is logged too",
                       .effects = RF_CHANGES_NODE)),
    RF_DEFAULTS(.limit = "50"),
    .check = check,
    .access = RF_ACCESS_NODE,
    .effects = RF_READS_NODE,
    .unaudited = true, /* --acknowledge writes its own entries */
};

const struct rf_subcommand rf_cmd_audit_login = {
    RF_HIDDEN_COMMAND("audit-login", "", login),
    .summary = "record a login (run by PAM)",
    .effects = RF_CHANGES_NODE,
};

const struct rf_subcommand rf_cmd_audit_send = {
    RF_SERVICE("audit-send", rf_audit_send),
    .summary = "send new entries of the audit log to report.url (run by a service)",
    .access = RF_ACCESS_NODE,
    .effects = RF_READS_NODE | RF_SENDS_MESSAGES,
};

/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/monitor/channel.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/http/fetch.h"
#include "postinstall/monitor/smtp.h"
#include "profiles/schema/patterns.h"

#include <string.h>

enum { SECRET_MAX = 4096, SECONDS = 30, CHAT_TEXT_MAX = 1900 /* Discord takes 2000 characters */ };

const char *rf_channel_name(const rf_profile *profile, size_t index)
{
    const struct rf_monitoring *monitoring = &profile->monitoring;
    const bool email = monitoring->email.server && monitoring->email.from;
    if (email && index-- == 0)
        return RF_ALERT_EMAIL;
    return index < monitoring->webhooks_count ? monitoring->webhooks[index].name : NULL;
}

static const struct rf_webhook *webhook_named(const rf_profile *profile, const char *name)
{
    for (size_t i = 0; i < profile->monitoring.webhooks_count; i++) {
        const struct rf_webhook *webhook = &profile->monitoring.webhooks[i];
        if (webhook->name && strcmp(webhook->name, name) == 0)
            return webhook;
    }
    return NULL;
}

static bool needs_secret(const rf_profile *profile, const char *name)
{
    return webhook_named(profile, name) || (strcmp(name, RF_ALERT_EMAIL) == 0 && profile->monitoring.email.user);
}

/* A changed profile must not send the password to another server. One that came from an earlier release or from the
 * cluster is bound at the next monitoring run. */
static int bind_password(const char *root, const rf_profile *profile, bool replace, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" RF_ALERT_SECRETS "/" RF_ALERT_EMAIL RF_ALERT_ACCOUNT, root);
    rf_autofree char *host = rf_url_host(profile->monitoring.email.server ?: ""), *bound = rf_read_line(path);
    char *port = strrchr(host, ':');
    if (port && !strchr(port, ']'))
        *port = '\0';
    rf_autofree char *account = rf_format("'%s' at %s", profile->monitoring.email.user, host);
    if (replace)
        return rf_write_file(path, account, strlen(account), 0600, err);
    if (!bound) /* a full disk must not stop the alert about it */
        rf_write_file(path, account, strlen(account), 0600, NULL);
    if (!bound || strcasecmp(bound, account) == 0)
        return 0;
    return rf_fail(err, RF_FAILED, "the stored password is for %s; run 'sudo richtfest alerts login email'", bound);
}

int rf_channel_login(const char *root, const rf_profile *profile, const char *name, const char *secret, rf_error **err)
{
    if (!needs_secret(profile, name)) /* without the name, which may be a URL given by mistake */
        return rf_fail(err, RF_USAGE,
                       "the node's profile has no such channel; name one of `monitoring.webhooks`, or `email` if "
                       "`monitoring.email.user` is set");
    if (!*secret || strlen(secret) > SECRET_MAX)
        return rf_fail(err, RF_USAGE, "the input is empty or too long; nothing was stored");
    rf_autofree char *wrong = webhook_named(profile, name) ? rf_pattern_check(&rf_pattern_url, secret) : NULL;
    if (wrong)
        return rf_fail(err, RF_USAGE, "nothing was stored: %s", wrong);
    rf_autofree char *directory = rf_format("%s" RF_ALERT_SECRETS, root), *path = rf_format("%s/%s", directory, name);
    if (rf_make_dirs(directory, 0700, err) < 0 || rf_write_file(path, secret, strlen(secret), 0600, err) < 0)
        return -1;
    return webhook_named(profile, name) ? 0 : bind_password(root, profile, true, err);
}

static int read_secret(const char *root, const rf_profile *profile, const char *name, char **ret_secret, rf_error **err)
{
    rf_autofree char *path = rf_format("%s" RF_ALERT_SECRETS "/%s", root, name);
    if (!needs_secret(profile, name))
        return 0;
    if (!rf_exists(path))
        return rf_fail(err, RF_FAILED, "no %s is stored; run 'sudo richtfest alerts login %s'",
                       webhook_named(profile, name) ? "URL" : "password", name);
    if (!webhook_named(profile, name) && bind_password(root, profile, false, err) < 0)
        return -1;
    return rf_read_file(path, SECRET_MAX, ret_secret, NULL, err);
}

int rf_channel_ready(const char *root, const rf_profile *profile, const char *name, rf_error **err)
{
    rf_autosecret char *secret = NULL;
    return read_secret(root, profile, name, &secret, err);
}

/* Messages quote guests, which must not be able to mention people or forge links. */
static json_t *slack(const char *text)
{
    rf_autofree char *first = rf_replace(text, "&", "&amp;"), *second = rf_replace(first, "<", "&lt;");
    rf_autofree char *third = rf_replace(second, ">", "&gt;"), *fourth = rf_replace(third, "@", "@\u200b");
    rf_autofree char *escaped = rf_replace(fourth, "](", "] (");
    return json_pack("{s:s}", "text", escaped);
}

static json_t *discord(const char *text)
{
    rf_autofree char *escaped = rf_replace(text, "](", "]{");
    return json_pack("{s:s,s:{s:[]}}", "content", escaped, "allowed_mentions", "parse");
}

/* A TextRun, unlike a TextBlock, is not Markdown. */
static json_t *teams(const char *text)
{
    json_t *card = json_pack("{s:s,s:s,s:[{s:s,s:[{s:s,s:s}]}]}", "type", "AdaptiveCard", "version", "1.2", "body",
                             "type", "RichTextBlock", "inlines", "type", "TextRun", "text", text);
    return json_pack("{s:s,s:[{s:s,s:o}]}", "type", "message", "attachments", "contentType",
                     "application/vnd.microsoft.card.adaptive", "content", card);
}

static char *chat_text(const char *subject, const char *body)
{
    char *text = rf_format("%s\n%s", subject, body);
    if (strlen(text) <= CHAT_TEXT_MAX)
        return text;
    size_t end = CHAT_TEXT_MAX;
    while ((text[end] & 0xc0) == 0x80) /* inside a UTF-8 sequence */
        end--;
    text[end] = '\0';
    rf_append(&text, "\n(truncated; see 'richtfest alerts list')");
    return text;
}

static int post(const struct rf_webhook *webhook, const char *url, const char *text, rf_error **err)
{
    static json_t *(*const formats[])(const char *) = {
        [RF_WEBHOOK_SLACK] = slack, [RF_WEBHOOK_DISCORD] = discord, [RF_WEBHOOK_TEAMS] = teams};
    if (webhook->format == RF_WEBHOOK_TEXT)
        return rf_post(url, "text/plain; charset=utf-8", text, SECONDS, err);
    rf_autojson json_t *document = formats[webhook->format](text);
    rf_autofree char *json = rf_json_text(document);
    return rf_post_json(url, json, SECONDS, err);
}

int rf_channel_send(const char *root, const rf_profile *profile, const char *name, const char *subject,
                    const char *body, rf_error **err)
{
    rf_autosecret char *secret = NULL;
    if (read_secret(root, profile, name, &secret, err) < 0)
        return -1;
    const struct rf_webhook *webhook = webhook_named(profile, name);
    if (!webhook)
        return rf_smtp_send(&profile->monitoring.email, profile->node.hostname, secret, subject, body, err);
    rf_autofree char *text = chat_text(subject, body);
    return post(webhook, secret, text, err);
}

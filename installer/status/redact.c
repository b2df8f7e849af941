/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/status/redact.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"

#include <ctype.h>
#include <fnmatch.h>
#include <glob.h>
#include <regex.h>
#include <string.h>

enum { SECRET_MIN = 6, FILE_MAX = 1 << 20 };

void rf_redact_add(json_t *secrets, const char *secret)
{
    if (strlen(secret) < SECRET_MIN)
        return;
    json_object_set_new_nocheck(secrets, secret, json_true());
    rf_autojson json_t *string = json_string(secret);
    rf_autosecret char *quoted = string ? json_dumps(string, JSON_ENCODE_ANY) : NULL;
    if (quoted) /* as the event log spells it */
        json_object_setn_new_nocheck(secrets, quoted + 1, strlen(quoted) - 2, json_true());
}

static void add_lines(json_t *secrets, const char *text, const char *(*secret_in)(const char *line))
{
    rf_autosecret char *copy = rf_strdup(text);
    char *rest = NULL;
    for (char *line = strtok_r(copy, "\r\n", &rest); line; line = strtok_r(NULL, "\r\n", &rest))
        rf_redact_add(secrets, secret_in(line));
}

static const char *whole_line(const char *line)
{
    return strncmp(line, "-----", 5) == 0 ? "" : line;
}

static const char *assigned_value(const char *line)
{
    return fnmatch("*@(PASSWORD|KEY|KEY_ID)=*", line, FNM_EXTMATCH) == 0 ? strchr(line, '=') + 1 : "";
}

/* users.oath: TYPE USER PIN SEED, and then counters. */
static const char *oath_seed(const char *line)
{
    static thread_local char seed[256];
    return sscanf(line, "%*s %*s %*s %255s", seed) == 1 ? seed : "";
}

static void add_members(json_t *secrets, const char *text)
{
    rf_autojson json_t *json = json_loads(text, 0, NULL);
    const char *key;
    json_t *value;
    json_object_foreach(json, key, value)
    {
        if (json_is_string(value) && fnmatch("@(host|server|user|zone|ca)", key, FNM_EXTMATCH) != 0)
            add_lines(secrets, json_string_value(value), whole_line);
    }
}

static const struct {
    const char *files;
    const char *(*secret_in)(const char *line); /* NULL: a JSON object */
} stores[] = {
    {RF_STATE_DIR "/ca/*.{json,local}", NULL},
    {RF_STATE_GUESTS "/*/{secrets,kept}.json", NULL},
    {RF_STATE_DIR "/ca/backup*/credentials", assigned_value},
    {RF_STATE_DIR "/ca/backup*/{password*,ssh_key}", whole_line},
    {RF_STATE_DIR "/{ca/key.pem,ca/recovery.local,ssh/*_key,vpn/node.key,vpn/*.peer}", whole_line},
    {RF_STATE_DIR "/{cluster/*key,cluster-ticket,alerts/*}", whole_line},
    {RF_STATE_DIR "/totp/users.oath", oath_seed},
    {RF_RUN_DIR "/admins/*.secret", whole_line},
};

json_t *rf_redact_stored_secrets(const char *root)
{
    json_t *secrets = json_object();
    for (size_t i = 0; i < RF_COUNT(stores); i++) {
        rf_autofree char *pattern = rf_format("%s%s", root, stores[i].files);
        RF_CLEANUP(globfree) glob_t found = {0};
        glob(pattern, GLOB_BRACE, NULL, &found);
        for (size_t n = 0; n < found.gl_pathc; n++) {
            rf_autosecret char *text = NULL;
            if (rf_read_file(found.gl_pathv[n], FILE_MAX, &text, NULL, NULL) < 0)
                continue;
            if (stores[i].secret_in)
                add_lines(secrets, text, stores[i].secret_in);
            else
                add_members(secrets, text);
        }
    }
    return secrets;
}

#define WORD "[^[:space:]\"'\\]"
#define NAME "(passw|passphrase|secret|token|api_?key|private_?key|presharedkey)[a-z_]*"

/* Of each match, the first group stays. */
static const struct {
    const char *regex, *replacement;
    int flags;
} forms[] = {
    {"(://)" WORD "*@", "", 0},
    {"(://[^/?#[:space:]\"'\\]+)[/?#]" WORD "+", "/" RF_HIDDEN, 0},
    {"(PRIVATE KEY-----)[A-Za-z0-9+/=[:space:]\\]{40,}[A-Za-z0-9+/=]", RF_HIDDEN, 0},
    {"(AGE-SECRET-KEY-|RICHTFEST-TICKET-)" WORD "+", RF_HIDDEN, 0},
    {"(Authorization: [a-z]+ )" WORD "+", RF_HIDDEN, REG_ICASE},
    {"(" NAME " ?= ?(\\\\?[\"'])?)" WORD "+", RF_HIDDEN, REG_ICASE},
    {"((password|secret|token)\\\\?\": ?\\\\?\")[^\"\\]+", RF_HIDDEN, REG_ICASE},
    {"(\"data\":\")[^\"]+", RF_HIDDEN, 0}, /* of a secret object on QEMU's command line */
    {"((PASSWORD|SECRET|TOKEN)[A-Z_]*: (\\\\?[\"'])?)" WORD "+", RF_HIDDEN, 0},
};

static char *hide_form(size_t row, const char *text)
{
    regex_t regex;
    if (regcomp(&regex, forms[row].regex, REG_EXTENDED | forms[row].flags) != 0)
        abort();
    const regoff_t size = (regoff_t)strlen(text);
    char *result = NULL;
    size_t length = 0;
    regoff_t at = 0;
    for (regmatch_t match[2] = {{0, size}}; regexec(&regex, text, 2, match, REG_STARTEND) == 0;
         match[0] = (regmatch_t){at, size}) {
        rf_append_at(&result, &length, "%.*s%s", (int)(match[1].rm_eo - at), text + at, forms[row].replacement);
        at = match[0].rm_eo;
    }
    rf_append_at(&result, &length, "%s", text + at);
    regfree(&regex);
    return result;
}

static bool is_plain_word(const char *secret)
{
    return fnmatch("+([a-z])", secret, FNM_EXTMATCH) == 0;
}

/* The "n" of an escaped line end in JSON is no part of a word. */
static bool is_whole_word(const char *text, const char *found, size_t length)
{
    const bool joined = found > text && isalnum((unsigned char)found[-1]) && !(found > text + 1 && found[-2] == '\\');
    return !joined && !isalnum((unsigned char)found[length]);
}

static char *hide_word(const char *secret, const char *text)
{
    char *result = NULL;
    size_t length = 0;
    const char *rest = text;
    const bool anywhere = !is_plain_word(secret) && secret[strspn(secret, "0123456789")];
    for (const char *found; (found = strstr(rest, secret)); rest = found + strlen(secret))
        rf_append_at(&result, &length, "%.*s%s", (int)(found - rest), rest,
                     anywhere || is_whole_word(text, found, strlen(secret)) ? RF_HIDDEN : secret);
    rf_append_at(&result, &length, "%s", rest);
    return result;
}

void rf_redact_spare_words(json_t *secrets, const char *shown)
{
    const char *secret;
    json_t *value;
    void *next;
    json_object_foreach_safe(secrets, next, secret, value)
    {
        rf_autofree char *without = is_plain_word(secret) ? hide_word(secret, shown) : NULL;
        if (without && strcmp(without, shown) != 0)
            json_object_del(secrets, secret);
    }
}

static int longest_first(const void *one, const void *other)
{
    return (int)strlen(*(const char *const *)other) - (int)strlen(*(const char *const *)one);
}

static void replace_text(char **text, char *replacement)
{
    rf_free_secret(*text);
    *text = replacement;
}

char *rf_redact(const json_t *secrets, const char *text)
{
    rf_autofree const char **known = NULL;
    size_t count = 0;
    for (void *at = json_object_iter((json_t *)secrets); at; at = json_object_iter_next((json_t *)secrets, at))
        *(const char **)rf_array_add(&known, &count, sizeof(*known)) = json_object_iter_key(at);
    if (count) /* one secret may contain another */
        qsort(known, count, sizeof(*known), longest_first);
    char *result = rf_strdup(text);
    for (size_t i = 0; i < count; i++)
        if (strstr(result, known[i]))
            replace_text(&result, hide_word(known[i], result));
    for (size_t i = 0; i < RF_COUNT(forms); i++)
        replace_text(&result, hide_form(i, result));
    return result;
}

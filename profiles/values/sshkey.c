/* SPDX-License-Identifier: GPL-3.0-or-later */
/* SSH public keys: checked as far as can be told without using them. */
#include "profiles/values/sshkey.h"

#include "base/core/memory.h"
#include "profiles/values/spelling.h"
#include "profiles/yaml/text.h"

#include <openssl/evp.h>
#include <stdint.h>
#include <string.h>

#define NEW_KEY "generate one with `ssh-keygen -t ed25519` and paste the line from its .pub file"

enum { RFC4716_MAX = 8192 };

/* What follows the type's name in the blob: strings (RFC 4251, 5), each a length and that many bytes. */
static const struct key_type {
    const char *name;
    bool age;
    unsigned count;
    size_t lengths[3]; /* 0: any but nothing */
    size_t last_min;   /* bytes of the last string */
} key_types[] = {
    {"ssh-ed25519", true, 1, {32}, 0},      /* RFC 8709, 4 */
    {"ssh-rsa", true, 2, {0, 0}, 2048 / 8}, /* RFC 4253, 6.6: exponent, modulus; age takes none below 2048 bits */
    {"ecdsa-sha2-nistp256", false, 2, {8, 65}, 0},                   /* RFC 5656, 3.1: curve, point */
    {"ecdsa-sha2-nistp384", false, 2, {8, 97}, 0},                   /* the same */
    {"ecdsa-sha2-nistp521", false, 2, {8, 133}, 0},                  /* the same */
    {"sk-ssh-ed25519@openssh.com", false, 2, {32, 0}, 0},            /* OpenSSH's PROTOCOL.u2f: point, application */
    {"sk-ecdsa-sha2-nistp256@openssh.com", false, 3, {8, 65, 0}, 0}, /* the same: curve, point, application */
};

static const struct key_type *find_type(const char *line)
{
    size_t length = strcspn(line, " ");
    for (size_t i = 0; i < RF_COUNT(key_types); i++)
        if (strlen(key_types[i].name) == length && !strncmp(line, key_types[i].name, length))
            return &key_types[i];
    return NULL;
}

/* Takes one string off the blob; false where it is cut. */
static bool take(const unsigned char **at, size_t *left, const unsigned char **ret_string, size_t *ret_length)
{
    if (*left < 4)
        return false;
    size_t length = (size_t)(*at)[0] << 24 | (size_t)(*at)[1] << 16 | (size_t)(*at)[2] << 8 | (*at)[3];
    if (length > *left - 4)
        return false;
    *ret_string = *at + 4;
    *ret_length = length;
    *at += 4 + length;
    *left -= 4 + length;
    return true;
}

static char *check_blob(const struct key_type *type, const unsigned char *at, size_t left)
{
    const unsigned char *string = NULL;
    size_t length = 0;
    if (!take(&at, &left, &string, &length) || length != strlen(type->name) || memcmp(string, type->name, length) != 0)
        return rf_format("the key data does not match its type %s; copy the whole line of the .pub file", type->name);
    for (unsigned i = 0; i < type->count; i++)
        if (!take(&at, &left, &string, &length) || !length || (type->lengths[i] && length != type->lengths[i]))
            return rf_format("the %s key is damaged or truncated; copy the whole line of the .pub file", type->name);
    if (left)
        return rf_format("the %s key is too long; copy the line of the .pub file again", type->name);
    if (length < type->last_min)
        return rf_format("the %s key is shorter than %zu bits; " NEW_KEY, type->name, type->last_min * 8);
    return NULL;
}

/* The blob, from its base64 up to a space or the end; NULL where it is none. The caller frees it. */
static unsigned char *decode(const char *base64, size_t *ret_size)
{
    int length = (int)strcspn(base64, " ");
    rf_autofree unsigned char *blob = rf_alloc((size_t)length + 1);
    int decoded = length % 4 ? -1 : EVP_DecodeBlock(blob, (const unsigned char *)base64, length);
    if (decoded < 0)
        return NULL;
    for (int i = length; i && base64[i - 1] == '='; i--)
        decoded--; /* EVP_DecodeBlock counts the padding as data */
    *ret_size = (size_t)decoded;
    return RF_STEAL(blob);
}

char *rf_ssh_key_check(const char *line)
{
    const struct key_type *type = find_type(line);
    if (!type) {
        rf_autofree char *name = rf_format("%.*s", (int)strcspn(line, " "), line);
        rf_autofree char *shown = rf_shown(name);
        return rf_format("\"%s\" is not a supported SSH key type; " NEW_KEY, shown);
    }
    size_t size;
    rf_autofree unsigned char *blob = decode(line + strlen(type->name) + 1, &size);
    if (!blob)
        return rf_format("the %s key is damaged or truncated; copy the whole line of the .pub file", type->name);
    return check_blob(type, blob, size);
}

/* The type that a key's data names, or NULL. */
static const struct key_type *type_inside(const char *base64)
{
    size_t left = 0, length = 0;
    rf_autofree unsigned char *blob = decode(base64, &left);
    const unsigned char *at = blob, *name = NULL;
    if (!blob || !take(&at, &left, &name, &length))
        return NULL;
    rf_autofree char *text = rf_format("%.*s", (int)length, (const char *)name);
    return find_type(text);
}

static char *with_comment(const char *type, const char *base64, const char *comment)
{
    return rf_format("%s %s%s%s", type, base64, *comment ? " " : "", comment);
}

/* RFC 4716, 3: headers, which a backslash continues, then the data. NULL if it is incomplete. */
static char *from_rfc4716(const char *text)
{
    static const char label[] = "Comment:";
    rf_autofree char *unix_lines = rf_replace(text, "\r", ""), *lines = rf_replace(unix_lines, "\\\n", "");
    rf_autofree char *base64 = rf_strdup(""), *comment = rf_strdup("");
    char *rest = lines;
    strsep(&rest, "\n");
    for (const char *raw; (raw = strsep(&rest, "\n"));) {
        rf_autofree char *line = rf_spell_trimmed(raw);
        if (strcmp(line, "---- END SSH2 PUBLIC KEY ----") == 0) {
            const struct key_type *type = rest ? NULL : type_inside(base64);
            rf_autofree char *unquoted = rf_replace(comment, "\"", ""), *trimmed = rf_spell_trimmed(unquoted);
            return type ? with_comment(type->name, base64, trimmed) : NULL;
        }
        if (strncasecmp(line, label, strlen(label)) == 0)
            rf_append(&comment, "%s", line + strlen(label));
        else if (!strchr(line, ':'))
            rf_append(&base64, "%s", line);
    }
    return NULL;
}

char *rf_ssh_key_respell(const char *text)
{
    static const char space[] = " \t\r\n";
    if (rf_starts_with(text, RF_RFC4716_BEGIN)) {
        char *line = strlen(text) <= RFC4716_MAX ? from_rfc4716(text) : NULL;
        return line ? line : rf_strdup(text);
    }
    rf_autofree char *type = rf_format("%.*s", (int)strcspn(text, space), text);
    if (!find_type(type))
        return rf_strdup(text);
    const char *data = text + strlen(type) + strspn(text + strlen(type), space);
    rf_autofree char *base64 = rf_format("%.*s", (int)strcspn(data, space), data);
    data += strlen(base64);
    return with_comment(type, base64, data + strspn(data, " \t"));
}

char *rf_ssh_key_mistake(const char *line)
{
    if (strstr(line, "PRIVATE KEY") || !strncmp(line, "PuTTY-User-Key-File-", 20) ||
        !strncmp(line, "AGE-SECRET-KEY-", 15))
        return rf_format("this is a private key, which must stay secret; generate a new key pair and paste the line "
                         "from its .pub file here");
    if (!strncmp(line, RF_RFC4716_BEGIN, strlen(RF_RFC4716_BEGIN)))
        return rf_format(
            "this key in RFC 4716 format is damaged or has lost its line breaks; write it as a block (`|`), "
            "or convert the file with `ssh-keygen -i -f FILE`");
    if (!strncmp(line, "ssh-dss ", 8))
        return rf_format("ssh-dss keys are no longer accepted by sshd; " NEW_KEY);
    if (strpbrk(line, "\r\n"))
        return rf_format("more than one line; list each key as a separate entry");
    const char *key = strstr(line, " ssh-");
    if (key && strchr(line, '=') && strchr(line, '=') < key && !find_type(line))
        return rf_format("options in front of a key are not supported; begin with its type");
    return NULL;
}

bool rf_ssh_key_for_age(const char *line)
{
    const struct key_type *type = find_type(line);
    return type && type->age;
}

char *rf_ssh_key_fingerprint(const char *line)
{
    const struct key_type *type = find_type(line);
    unsigned char digest[32], text[45]; /* base64 of 32 bytes ends with one "=", which ssh does not show */
    size_t size;
    if (!type || line[strlen(type->name)] != ' ')
        return NULL;
    rf_autofree unsigned char *blob = decode(line + strlen(type->name) + 1, &size);
    if (!blob || !EVP_Digest(blob, size, digest, NULL, EVP_sha256(), NULL))
        return NULL;
    EVP_EncodeBlock(text, digest, sizeof(digest));
    return rf_format("SHA256:%.43s", (const char *)text);
}

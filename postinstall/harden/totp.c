/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/harden/totp.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <errno.h>
#include <string.h>
#include <sys/random.h>

enum { FILE_MAX = 1 << 20, SEED_BYTES = 20, BASE32_LETTERS = SEED_BYTES * 8 / 5, NAME_MAX_LENGTH = 64 };

static char *load(const char *root)
{
    rf_autofree char *path = rf_format("%s" RF_TOTP_FILE, root);
    char *text = NULL;
    return rf_read_file(path, FILE_MAX, &text, NULL, NULL) == 0 ? text : rf_strdup("");
}

/* Lines are "TYPE USER PIN SEED"; pam_oath appends the last code, which must survive to prevent its reuse. */
static const char *line_of(const char *text, const char *admin)
{
    for (const char *line = text; *line; line += strcspn(line, "\n"), line += *line == '\n') {
        char name[NAME_MAX_LENGTH + 1];
        if (sscanf(line, "HOTP/T30/6 %64s", name) == 1 && strcmp(name, admin) == 0)
            return line;
    }
    return NULL;
}

const char *rf_totp_account(const rf_profile *profile, size_t index)
{
    if (index < profile->node.admins_count)
        return profile->node.admins[index].name;
    index -= profile->node.admins_count;
    return index < profile->access.staff_count ? profile->access.staff[index].name : NULL;
}

bool rf_totp_complete(const char *root, const rf_profile *profile)
{
    rf_autosecret char *text = load(root);
    size_t lines = 0;
    for (const char *at = text; (at = strchr(at, '\n')); at++)
        lines++;
    for (size_t i = 0; rf_totp_account(profile, i); i++)
        if (!line_of(text, rf_totp_account(profile, i)))
            return false;
    return lines == profile->node.admins_count + profile->access.staff_count;
}

static int append_new(char **text, const char *admin, rf_error **err)
{
    unsigned char seed[SEED_BYTES];
    if (getrandom(seed, sizeof(seed), 0) != sizeof(seed))
        return rf_fail_errno(err, RF_FAILED, errno, "cannot generate a TOTP seed");
    rf_append(text, "HOTP/T30/6 %s - ", admin);
    for (size_t i = 0; i < sizeof(seed); i++)
        rf_append(text, "%02x", seed[i]);
    rf_append(text, "\n");
    explicit_bzero(seed, sizeof(seed));
    return 0;
}

int rf_totp_update(const char *root, const rf_profile *profile, const char *renew, rf_error **err)
{
    rf_autosecret char *before = load(root), *text = rf_strdup("");
    for (size_t i = 0; rf_totp_account(profile, i); i++) {
        const char *admin = rf_totp_account(profile, i), *line = line_of(before, admin);
        if (line && !(renew && strcmp(renew, admin) == 0))
            rf_append(&text, "%.*s\n", (int)strcspn(line, "\n"), line);
        else if (append_new(&text, admin, err) < 0)
            return -1;
    }
    rf_autofree char *directory = rf_format("%s" RF_STATE_DIR "/totp", root),
                     *path = rf_format("%s" RF_TOTP_FILE, root);
    return rf_make_dirs(directory, 0700, err) < 0 ? -1 : rf_write_file(path, text, strlen(text), 0600, err);
}

/* RFC 4648, section 6: five hexadecimal digits make four letters. */
static void base32(const char *hex, char ret[BASE32_LETTERS + 1])
{
    for (size_t group = 0; group < BASE32_LETTERS / 4; group++) {
        char digits[6] = "";
        memcpy(digits, hex + 5 * group, 5);
        const unsigned long bits = strtoul(digits, NULL, 16);
        for (size_t i = 0; i < 4; i++)
            ret[4 * group + i] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"[bits >> (15 - 5 * i) & 31];
    }
    ret[BASE32_LETTERS] = '\0';
}

char *rf_totp_uri(const char *root, const rf_profile *profile, const char *admin, rf_error **err)
{
    rf_autosecret char *text = load(root), *hex = rf_alloc(2 * SEED_BYTES + 1), *secret = rf_alloc(BASE32_LETTERS + 1);
    const char *line = line_of(text, admin);
    if (!line || sscanf(line, "%*s %*s %*s %40[0-9a-f]", hex) != 1 || strlen(hex) != 2 * SEED_BYTES) {
        rf_fail(err, RF_FAILED,
                "%s has no TOTP seed; set `access.cockpit.totp: true` and run 'richtfest apply PROFILE'", admin);
        return NULL;
    }
    base32(hex, secret);
    return rf_format("otpauth://totp/%s:%s?secret=%s&issuer=%s", profile->node.hostname, admin, secret,
                     profile->node.hostname);
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "image/medium/signers.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/run/command.h"
#include "profiles/schema/sshkey.h"

#include <errno.h>
#include <string.h>
#include <strings.h>

#define BLANKS " \t"

/* A line is [PRINCIPALS [OPTIONS]] TYPE BASE64 [COMMENT]. Returns where TYPE starts, or NULL. */
static const char *find_key(const char *line)
{
    for (const char *word = line; *word; word += strspn(word, BLANKS)) {
        const char *next = word + strcspn(word, BLANKS);
        if (strncmp(next + strspn(next, BLANKS), "AAAA", 4) == 0)
            return word;
        word = next;
    }
    return NULL;
}

static char *key_without_comment(const char *key)
{
    const size_t type = strcspn(key, BLANKS);
    const char *blob = key + type + strspn(key + type, BLANKS);
    return rf_format("%.*s %.*s", (int)type, key, (int)strcspn(blob, BLANKS), blob);
}

/* ssh-keygen takes any first field for the principals, so a restriction there would silently have no effect. */
static bool starts_with_option(const char *line)
{
    static const char *const options[] = {"cert-authority", "namespaces", "valid-after", "valid-before"};
    rf_autofree char *field = rf_format("%.*s", (int)strcspn(line, BLANKS), line);
    if (*field == '@' || strstr(field, "=\""))
        return true;
    for (char *rest = field, *word; (word = strsep(&rest, ","));) {
        word[strcspn(word, "=")] = '\0';
        for (size_t i = 0; i < RF_COUNT(options); i++)
            if (strcasecmp(word, options[i]) == 0)
                return true;
    }
    return false;
}

static int add_signer(char **signers, const char *line, rf_error **err)
{
    const char *start = find_key(line);
    if (!start)
        return rf_fail(err, RF_USAGE, "expected an SSH public key, optionally after its principals and options");
    if (starts_with_option(line))
        return rf_fail(err, RF_USAGE,
                       "an option or @marker in place of the principals has no effect; write `PRINCIPALS OPTIONS KEY` "
                       "(* is any principal), and delete the line of a revoked key");
    rf_autofree char *key = key_without_comment(start), *problem = rf_ssh_key_check(key);
    if (problem)
        return rf_fail(err, RF_USAGE, "%s", problem);
    for (const char *c = line; c < start; c++)
        if ((*c < ' ' && *c != '\t') || *c > '~')
            return rf_fail(err, RF_USAGE, "principals and options must be printable ASCII");
    rf_append(signers, "%s%.*s%s\n", start == line ? "* " : "", (int)(start - line), line, key);
    return 0;
}

int rf_signers_parse(const char *text, char **ret_signers, rf_error **err)
{
    if (strstr(text, "PRIVATE KEY-----"))
        return rf_fail(err, RF_USAGE, "this is a private key; use the public key, which ends in .pub");
    rf_autofree char *copy = rf_strdup(text), *signers = NULL;
    unsigned number = 0;
    for (char *rest = copy, *line; (line = strsep(&rest, "\n"));) {
        number++;
        line[strcspn(line, "\r")] = '\0';
        line += strspn(line, BLANKS);
        if (*line && *line != '#' && add_signer(&signers, line, err) < 0)
            return rf_wrap(err, "line %u", number);
    }
    if (!signers)
        return rf_fail(err, RF_USAGE, "the file lists no key; add the SSH public key of at least one signer");
    *ret_signers = RF_STEAL(signers);
    return 0;
}

json_t *rf_signers_fingerprints(const char *signers)
{
    json_t *list = json_array();
    rf_autofree char *copy = rf_strdup(signers);
    for (char *rest = copy, *line; (line = strsep(&rest, "\n"));) {
        const char *key = find_key(line);
        rf_autofree char *fingerprint = key ? rf_ssh_key_fingerprint(key) : NULL;
        if (fingerprint)
            json_array_append_new(list, json_string(fingerprint));
    }
    return list;
}

struct verification {
    rf_runner *runner;
    char *directory;
    const char *text;
    size_t size;
};

static void clear(struct verification *self)
{
    if (self->directory)
        rf_remove_tree(self->directory, NULL);
    free(self->directory);
    rf_runner_free(self->runner);
}

static int store(const struct verification *self, const char *name, const char *text, rf_error **err)
{
    rf_autofree char *path = rf_format("%s/%s", self->directory, name);
    return rf_write_file(path, text, strlen(text), 0600, err);
}

static int prepare(struct verification *self, const char *signers, const char *signature, rf_error **err)
{
    const char *tmp = getenv("TMPDIR");
    rf_autofree char *directory = rf_format("%s/richtfest-verify.XXXXXX", tmp && *tmp ? tmp : "/tmp");
    if (!mkdtemp(directory))
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", directory);
    self->directory = RF_STEAL(directory);
    return store(self, "signers", signers, err) < 0 ? -1 : store(self, "signature", signature, err);
}

static int keygen(const struct verification *self, const char *const *argv, struct rf_result *result, rf_error **err)
{
    const struct rf_command command = {
        .argv = argv, .input = self->text, .input_size = self->size, .cwd = self->directory};
    return rf_run_status(self->runner, &command, result, err);
}

static char *first_line(const char *text)
{
    return rf_format("%.*s", (int)strcspn(text, "\r\n"), text);
}

/* Checks the signature against the key that it carries, which proves nothing about the signer yet. */
static int check_intact(const struct verification *self, char **ret_key, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    if (keygen(self, RF_ARGV("ssh-keygen", "-Y", "check-novalidate", "-n", RF_SIGNATURE_NAMESPACE, "-s", "signature"),
               &result, err) < 0)
        return -1;
    const char *key = strstr(result.out, "SHA256:");
    if (result.status == 0 && key) {
        *ret_key = first_line(key);
        return 0;
    }
    if (strstr(result.err, "incorrect signature"))
        return rf_fail(err, RF_BAD_PROFILE,
                       "the signature does not match: the profile was changed after it was signed; if the change is "
                       "yours, sign it again");
    rf_autofree char *why = first_line(result.err);
    return rf_fail(err, RF_BAD_PROFILE, "the signature is invalid (%s); create it with `" RF_SIGN_COMMAND "`", why);
}

static int check_signer(const struct verification *self, const char *key, rf_error **err)
{
    rf_autoresult struct rf_result found = {0}, verified = {0};
    if (keygen(self, RF_ARGV("ssh-keygen", "-Y", "find-principals", "-f", "signers", "-s", "signature"), &found, err) <
        0)
        return -1;
    rf_autofree char *principal = first_line(found.out);
    if (found.status == 0 && keygen(self,
                                    RF_ARGV("ssh-keygen", "-Y", "verify", "-n", RF_SIGNATURE_NAMESPACE, "-f", "signers",
                                            "-I", principal, "-s", "signature"),
                                    &verified, err) < 0)
        return -1;
    if (found.status == 0 && verified.status == 0)
        return 0;
    rf_autofree char *why = first_line(found.status ? found.err : verified.err);
    return rf_fail(err, RF_BAD_PROFILE,
                   "the profile is signed by %s, which is not an allowed signer (%s); sign it with an allowed key", key,
                   why);
}

int rf_signers_verify(const char *signers, const char *text, size_t size, const char *signature, char **ret_key,
                      rf_error **err)
{
    if (!signature)
        return rf_fail(err, RF_BAD_PROFILE,
                       "the profile has no signature, but one is required; create it with `" RF_SIGN_COMMAND "`");
    RF_CLEANUP(clear) struct verification self = {.runner = rf_runner_real(), .text = text, .size = size};
    rf_autofree char *key = NULL;
    if (prepare(&self, signers, signature, err) < 0 || check_intact(&self, &key, err) < 0 ||
        check_signer(&self, key, err) < 0)
        return -1;
    if (ret_key)
        *ret_key = RF_STEAL(key);
    return 0;
}

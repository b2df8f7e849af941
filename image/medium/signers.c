/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "image/medium/signers.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/run/command.h"
#include "profiles/values/sshkey.h"

#include <errno.h>
#include <spawn.h>
#include <string.h>
#include <strings.h>
#include <sys/wait.h>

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

const struct rf_signed_kind rf_signed_profile = {"profile", RF_SIGNATURE_NAMESPACE, RF_SIGN_COMMAND, RF_BAD_PROFILE};
const struct rf_signed_kind rf_signed_iso = {"ISO", "richtfest-iso", "richtfest image build --sign KEY",
                                             RF_BAD_MACHINE};
const struct rf_signed_kind rf_signed_request = {"request", "richtfest-fleet", "richtfest fleet", RF_BAD_MACHINE};

struct verification {
    const struct rf_signed_kind *kind;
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

static int prepare(struct verification *self, rf_error **err)
{
    const char *tmp = getenv("TMPDIR");
    rf_autofree char *directory = rf_format("%s/richtfest-verify.XXXXXX", tmp && *tmp ? tmp : "/tmp");
    if (!mkdtemp(directory))
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", directory);
    self->directory = RF_STEAL(directory);
    return 0;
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
    if (keygen(self, RF_ARGV("ssh-keygen", "-Y", "check-novalidate", "-n", self->kind->space, "-s", "signature"),
               &result, err) < 0)
        return -1;
    const char *key = strstr(result.out, "SHA256:");
    if (result.status == 0 && key) {
        *ret_key = first_line(key);
        return 0;
    }
    if (strstr(result.err, "incorrect signature"))
        return rf_fail(err, self->kind->code,
                       "the signature does not match: the %s was changed after it was signed; if the change is "
                       "yours, sign it again",
                       self->kind->noun);
    rf_autofree char *why = first_line(result.err);
    return rf_fail(err, self->kind->code, "the signature is invalid (%s); create it with `%s`", why,
                   self->kind->command);
}

static int check_signer(const struct verification *self, const char *key, rf_error **err)
{
    rf_autoresult struct rf_result found = {0}, verified = {0};
    if (keygen(self, RF_ARGV("ssh-keygen", "-Y", "find-principals", "-f", "signers", "-s", "signature"), &found, err) <
        0)
        return -1;
    rf_autofree char *principal = first_line(found.out);
    if (found.status == 0 && keygen(self,
                                    RF_ARGV("ssh-keygen", "-Y", "verify", "-n", self->kind->space, "-f", "signers",
                                            "-I", principal, "-s", "signature"),
                                    &verified, err) < 0)
        return -1;
    if (found.status == 0 && verified.status == 0)
        return 0;
    rf_autofree char *why = first_line(found.status ? found.err : verified.err);
    return rf_fail(err, self->kind->code,
                   "the %s is signed by %s, which is not an allowed signer (%s); sign it with an allowed key",
                   self->kind->noun, key, why);
}

int rf_signers_verify_as(const struct rf_signed_kind *kind, const char *signers, const char *text, size_t size,
                         const char *signature, char **ret_key, rf_error **err)
{
    if (!signature)
        return rf_fail(err, kind->code, "the %s has no signature, but one is required; create it with `%s`", kind->noun,
                       kind->command);
    RF_CLEANUP(clear) struct verification self = {kind, .runner = rf_runner_real(), .text = text, .size = size};
    rf_autofree char *key = NULL;
    if (prepare(&self, err) < 0 || store(&self, "signers", signers, err) < 0 ||
        store(&self, "signature", signature, err) < 0 || check_intact(&self, &key, err) < 0 ||
        check_signer(&self, key, err) < 0)
        return -1;
    if (ret_key)
        *ret_key = RF_STEAL(key);
    return 0;
}

int rf_signers_verify(const char *signers, const char *text, size_t size, const char *signature, char **ret_key,
                      rf_error **err)
{
    return rf_signers_verify_as(&rf_signed_profile, signers, text, size, signature, ret_key, err);
}

char *rf_signers_identify(const struct rf_signed_kind *kind, const char *text, const char *signature, rf_error **err)
{
    RF_CLEANUP(clear) struct verification self = {kind, .runner = rf_runner_real(), .text = text, .size = strlen(text)};
    char *key = NULL;
    if (prepare(&self, err) == 0 && store(&self, "signature", signature, err) == 0)
        check_intact(&self, &key, err);
    return key;
}

char *rf_signers_of_keys(char *const *keys, size_t count)
{
    char *signers = rf_strdup("");
    for (size_t i = 0; i < count; i++) {
        rf_autofree char *key = key_without_comment(keys[i] ?: "");
        rf_append(&signers, "* %s\n", key);
    }
    return signers;
}

/* Not through a runner, whose children cannot use the terminal. */
char *rf_signers_sign(const struct rf_signed_kind *kind, const char *key, const char *text, rf_error **err)
{
    RF_CLEANUP(clear) struct verification self = {0};
    if (prepare(&self, err) < 0 || store(&self, "text", text, err) < 0)
        return NULL;
    rf_autofree char *path = rf_format("%s/text", self.directory), *result = rf_format("%s" RF_SIGNATURE_SUFFIX, path);
    const char *const *argv = RF_ARGV("ssh-keygen", "-q", "-Y", "sign", "-n", kind->space, "-f", key, path);
    char *signature = NULL;
    int status = -1;
    pid_t pid;
    if (posix_spawnp(&pid, argv[0], NULL, NULL, (char *const *)argv, environ) != 0 ||
        TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) < 0 || status != 0)
        rf_fail(err, RF_FAILED, "ssh-keygen cannot sign the %s with %s", kind->noun, key);
    else
        rf_read_file(result, RF_SIGNATURE_MAX, &signature, NULL, err);
    return signature;
}

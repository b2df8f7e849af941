/* SPDX-License-Identifier: GPL-3.0-or-later */
/* A real LUKS2 header (in a file), by the real cryptsetup and age. What needs a device-mapper, a TPM or a server is answered here. */
#pragma once

#include "raid/volume/luks.h"
#include "tests/unit/unit.h"

#include <fcntl.h>

#define KEY "the-first-key-of-this-header"

/* Passes commands on to the real runner, but for those. `away`: the server does not answer, or the TPM is another one. `life`: how many commands a run
 * gets to before it is killed, and one more; 0: it lives. */
struct house {
    rf_runner runner;
    rf_runner *real;
    char *table; /* dmsetup's answer: of what was opened last */
    bool away;
    unsigned life;
    struct rf_layout_encryption encryption;
    struct rf_step_env env;
};

static inline int answer(struct rf_result *result, int status, char *out, const char *words)
{
    *result = (struct rf_result){.status = status, .out = out, .out_size = strlen(out), .err = rf_strdup(words)};
    return 0;
}

/* `clevis encrypt` puts the key where the ciphertext belongs, `clevis decrypt` takes it from there. */
static inline int clevis(const struct house *self, const struct rf_command *command, struct rf_result *result)
{
    if (self->away)
        return answer(result, 1, rf_strdup(""), "Error communicating with server http://tang.example\n");
    if (strcmp(command->argv[1], "encrypt") == 0)
        return answer(result, 0, rf_format("eyJ..aXY.%s.dGFn", command->input), "");
    const char *key = strstr(command->input, ".aXY.") + strlen(".aXY.");
    return answer(result, 0, rf_format("%.*s", (int)strcspn(key, "."), key), "");
}

/* What the kernel would tell of the opened array, from the header, which `key` opens. */
static inline char *table_of(const struct house *self, const char *key, size_t length)
{
    rf_autofree char *file = rf_format("%s/volume-key", unit_scratch()), *bytes = NULL;
    char *table = rf_strdup("0 65536 crypt aes-xts-plain64 ");
    size_t size = 0;
    rf_autoresult struct rf_result result = {0};
    const struct rf_command command = {.argv =
                                           RF_ARGV("cryptsetup", "luksDump", "--batch-mode", "--dump-volume-key",
                                                   "--volume-key-file", file, "--key-file=-", self->encryption.array),
                                       .input = key,
                                       .input_size = length};
    unlink(file);
    assert_int_equal(rf_run(self->real, &command, &result, NULL), 0);
    assert_int_equal(rf_read_file(file, 1024, &bytes, &size, NULL), 0);
    for (size_t i = 0; i < size; i++)
        rf_append(&table, "%02x", (unsigned char)bytes[i]);
    rf_append(&table, " 0 9:127 32768 2 allow_discards sector_size:4096\n");
    return table;
}

static inline int open_array(struct house *self, const struct rf_command *command, struct rf_result *result,
                             rf_error **err)
{
    struct rf_command test = *command;
    test.argv = RF_ARGV("cryptsetup", "open", "--test-passphrase", "--key-file=-", self->encryption.array);
    if (rf_run_status(self->real, &test, result, err) < 0 || result->status != 0)
        return result->status ? 0 : -1;
    free(self->table);
    self->table = table_of(self, command->input, command->input_size);
    return 0;
}

static inline int run(rf_runner *runner, const struct rf_command *command, struct rf_result *result, rf_error **err)
{
    struct house *self = (struct house *)runner;
    const char *name = command->argv[0];
    if (self->life == 1)
        return rf_fail(err, RF_FAILED, "killed");
    self->life -= self->life > 0;
    if (strcmp(name, "clevis") == 0)
        return clevis(self, command, result);
    if (strcmp(name, "dmsetup") == 0)
        return answer(result, 0, rf_strdup(self->table), "");
    if (strcmp(name, "udevadm") == 0)
        return answer(result, 0, rf_strdup(""), "");
    if (strcmp(name, "cryptsetup") == 0 && strcmp(command->argv[1], "open") == 0)
        return open_array(self, command, result, err);
    return rf_run_status(self->real, command, result, err);
}

static inline void release(rf_runner *runner)
{
    (void)runner;
}

static const char an_admin[] = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl a\n";

static inline void open_house(struct house *self, enum rf_unlock unlock)
{
    static const struct rf_runner_ops ops = {"house", run, release};
    *self = (struct house){.runner = {&ops}, .real = rf_runner_real()};
    self->encryption = (struct rf_layout_encryption){.unlock = unlock,
                                                     .array = rf_format("%s/array", unit_scratch()),
                                                     .name = rf_strdup("rf_test_data"),
                                                     .device = rf_strdup("/dev/mapper/rf_test_data"),
                                                     .uuid = "11111111-2222-5333-8444-555555555555",
                                                     .tang_url = rf_strdup("http://tang.example"),
                                                     .tang_thumbprint = rf_strdup("thumbprint"),
                                                     .recipients = rf_strdup(an_admin)};
    self->env = (struct rf_step_env){.runner = &self->runner};
    unlink(self->encryption.array);
    rf_autofd int fd = open(self->encryption.array, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(ftruncate(fd, 64 << 20), 0);
}

/* With a header that KEY opens, and open. */
static inline void open_formatted_house(struct house *self, enum rf_unlock unlock)
{
    open_house(self, unlock);
    assert_int_equal(rf_luks_format(&self->env, &self->encryption, KEY, NULL), 0);
    assert_int_equal(rf_luks_open(&self->env, &self->encryption, KEY, NULL), 0);
}

static inline void close_house(struct house *self)
{
    free(self->encryption.array);
    free(self->encryption.name);
    free(self->encryption.device);
    free(self->encryption.tang_url);
    free(self->encryption.tang_thumbprint);
    free(self->encryption.recipients);
    free(self->table);
    rf_runner_free(self->real);
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Keys that are sealed by clevis(1): to a TPM, or to a Tang server. Their tokens are those that `clevis luks bind` makes, so that clevis' own commands
 * read them too. What clevis needs in files is below RF_RUN_DIR, in memory.
 */
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "raid/volume/key.h"

#include <string.h>

enum { CLEVIS_SECONDS = 60 }; /* its curl has no time limit of its own */

/* RFC 7516, 7.1 and 7.2.2: the same five parts, joined by dots or as members. */
static const char *const parts[] = {"protected", "encrypted_key", "iv", "ciphertext", "tag"};

static json_t *from_compact(const char *text)
{
    json_t *jwe = json_object();
    for (size_t i = 0; i < RF_COUNT(parts); i++) {
        size_t length = strcspn(text, ".\n");
        json_object_set_new(jwe, parts[i], json_stringn(text, length));
        text += length + (text[length] == '.');
    }
    return jwe;
}

static char *to_compact(const json_t *jwe)
{
    char *text = NULL;
    for (size_t i = 0; i < RF_COUNT(parts); i++) {
        const char *part = rf_json_string(jwe, parts[i]);
        rf_append(&text, "%s%s", i ? "." : "", part ? part : "");
    }
    return text;
}

static int run_clevis(struct rf_step_env *env, const char *const *argv, const char *input, char **ret_out,
                      rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    const struct rf_command command = {.argv = argv,
                                       .input = input,
                                       .input_size = strlen(input),
                                       .secret = true,
                                       .seconds = CLEVIS_SECONDS,
                                       .env = RF_ARGV("TMPDIR=" RF_RUN_DIR)};
    if (rf_make_dirs(RF_RUN_DIR, 0700, err) < 0 || rf_run(env->runner, &command, &result, err) < 0)
        return -1;
    *ret_out = RF_STEAL(result.out);
    return 0;
}

static json_t *seal_by(struct rf_step_env *env, const char *pin, const char *config, const char *key, rf_error **err)
{
    rf_autofree char *text = NULL;
    if (run_clevis(env, RF_ARGV("clevis", "encrypt", pin, config), key, &text, err) < 0)
        return NULL;
    return json_pack("{s:s,s:o}", "type", "clevis", "jwe", from_compact(text));
}

static char *unseal(struct rf_step_env *env, const json_t *token, rf_error **err)
{
    rf_autofree char *text = to_compact(json_object_get(token, "jwe"));
    char *key = NULL;
    return run_clevis(env, RF_ARGV("clevis", "decrypt"), text, &key, err) < 0 ? NULL : key;
}

static char *tpm2_target(const struct rf_layout_encryption *encryption)
{
    return encryption->unlock == RF_UNLOCK_TPM2 ? rf_strdup("this machine") : NULL;
}

/*
 * Sealed to the TPM alone, and to no state of the machine (PCRs): what they measure does not cover the system, which is not encrypted, so it would keep
 * nobody out who has the whole machine; and each update of the firmware would lock the data.
 */
static json_t *tpm2_seal(struct rf_step_env *env, const struct rf_layout_encryption *encryption, const char *key,
                         rf_error **err)
{
    (void)encryption;
    return seal_by(env, "tpm2", "{}", key, err);
}

const struct rf_key_ops rf_key_tpm2 = {.name = "tpm2", .target = tpm2_target, .seal = tpm2_seal, .unseal = unseal};

static char *tang_target(const struct rf_layout_encryption *encryption)
{
    return encryption->unlock == RF_UNLOCK_TANG ? rf_format("%s %s", encryption->tang_url, encryption->tang_thumbprint)
                                                : NULL;
}

static json_t *tang_seal(struct rf_step_env *env, const struct rf_layout_encryption *encryption, const char *key,
                         rf_error **err)
{
    rf_autojson json_t *config =
        json_pack("{s:s,s:s}", "url", encryption->tang_url, "thp", encryption->tang_thumbprint);
    rf_autofree char *text = json_dumps(config, JSON_COMPACT);
    return seal_by(env, "tang", text, key, err);
}

const struct rf_key_ops rf_key_tang = {.name = "tang", .target = tang_target, .seal = tang_seal, .unseal = unseal};

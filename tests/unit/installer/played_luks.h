/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * An encrypted array on the machine of tests/unit/installer/played.h, and who keeps its keys. What steps look at is there: the superblock on the array, the
 * mapping in /sys. Slots and tokens lie in a file, and nothing is encrypted.
 */
#pragma once

#include "base/core/ident.h"
#include "base/core/json.h"
#include "tests/unit/installer/played.h"

#define PLAYED_OPENED "dm-9"

/* struct luks2_phdr (LUKS2 On-Disk Format, 2.1): where a text is, and its room. */
enum { LUKS_LABEL = 24, LUKS_LABEL_ROOM = 48, LUKS_UUID = 168, LUKS_UUID_ROOM = 40 };

static inline void played_luks_text(const char *array, off_t at, const char *text, size_t room)
{
    rf_autofree char *field = rf_alloc(room + 1);
    rf_autofd int fd = open(array, O_WRONLY | O_CLOEXEC);
    snprintf(field, room, "%s", text);
    NEED(pwrite(fd, field, room, at) == (ssize_t)room);
}

/* Nothing is on it any more. */
static inline json_t *played_luks_format(const char *array, const char *uuid)
{
    static const char magic[8] = {'L', 'U', 'K', 'S', '\xba', '\xbe', 0, 2};
    char block[512] = "";
    memcpy(block, magic, sizeof(magic));
    rf_autofd int fd = open(array, O_WRONLY | O_CLOEXEC);
    NEED(pwrite(fd, block, sizeof(block), 0) == sizeof(block) && rf_remove_tree("/lvm", NULL) == 0);
    played_luks_text(array, LUKS_UUID, uuid, LUKS_UUID_ROOM);
    return json_pack("{s:{s:{s:{s:s}}},s:{}}", "keyslots", "0", "kdf", "salt", "first", "tokens");
}

static inline void played_luks_open(const char *name)
{
    char uuid[LUKS_UUID_ROOM] = "";
    rf_autofree char *shown = rf_strdup("CRYPT-LUKS2-"), *path = rf_format("/dev/mapper/%s", name);
    rf_autofd int fd = open(RF_DATA_DEVICE, O_RDONLY | O_CLOEXEC);
    NEED(pread(fd, uuid, sizeof(uuid), LUKS_UUID) == sizeof(uuid));
    for (const char *digit = uuid; *digit; digit++)
        if (*digit != '-')
            rf_append(&shown, "%c", *digit);
    rf_append(&shown, "-%s", name);
    played_put("/sys/block/" PLAYED_OPENED "/dm/uuid", shown);
    played_put("/sys/block/" PLAYED_OPENED "/dm/name", name);
    played_attribute(PLAYED_OPENED, "size", PLAYED_ARRAY / 512);
    played_put("/dev/" PLAYED_OPENED, "");
    played_link("../" PLAYED_OPENED, path);
}

static inline int played_luks_token(const struct played *self, const char *const *argv, json_t *tokens)
{
    const char *number = played_option(argv, "--token-id");
    if (strcmp(argv[2], "remove") == 0)
        return json_object_del(tokens, number) == 0 ? 0 : 1;
    const bool replaces = strcmp(played_last(argv), "--token-replace") == 0;
    if (replaces != (json_object_get(tokens, number) != NULL))
        return 1;
    return json_object_set_new(tokens, number, json_loads(self->command->input, 0, NULL)) == 0 ? 0 : 1;
}

static inline int played_luks_slot(const char *const *argv, json_t *slots)
{
    char salt[RF_UUID_TEXT];
    rf_uuid_random(salt);
    if (strcmp(argv[1], "luksKillSlot") == 0)
        return json_object_del(slots, played_last(argv)) == 0 ? 0 : 1;
    return json_object_set_new(slots, played_option(argv, "--key-slot"),
                               json_pack("{s:{s:s,s:i}}", "kdf", "salt", salt, "iterations", 1000));
}

static inline int play_cryptsetup(struct played *self, const char *const *argv, char **out)
{
    const char *verb = argv[1];
    rf_autojson json_t *header = strcmp(verb, "luksFormat") == 0
                                     ? played_luks_format(played_last(argv), played_option(argv, "--uuid"))
                                     : rf_json_load(PLAYED_LUKS, 1 << 20, NULL);
    json_t *slots = json_object_get(header, "keyslots"), *tokens = json_object_get(header, "tokens");
    int status = 0;
    NEED(header);
    if (strcmp(verb, "open") == 0)
        played_luks_open(played_last(argv));
    else if (strcmp(verb, "close") == 0)
        played_gone(self, PLAYED_OPENED);
    else if (strcmp(verb, "config") == 0)
        played_luks_text(argv[2], LUKS_LABEL, played_last(argv), LUKS_LABEL_ROOM);
    else if (strcmp(verb, "luksDump") == 0)
        *out = rf_json_text(header);
    else if (strcmp(verb, "token") == 0)
        status = played_luks_token(self, argv, tokens);
    else if (strcmp(verb, "luksFormat") != 0)
        status = played_luks_slot(argv, slots);
    rf_autofree char *text = rf_json_text(header);
    played_put(PLAYED_LUKS, text);
    return status;
}

static inline int play_dmsetup(struct played *self, const char *const *argv, char **out)
{
    (void)self;
    (void)argv;
    *out = rf_strdup("0 65536 crypt aes-xts-plain64 00 0 9:126 32768\n");
    return 0;
}

/* The key in the ciphertext's place. */
static inline int play_clevis(struct played *self, const char *const *argv, char **out)
{
    const char *input = self->command->input, *sealed = strstr(input, ".aXY.");
    *out = strcmp(argv[1], "encrypt") == 0 ? rf_format("eyJ..aXY.%s.dGFn", input)
                                           : rf_format("%.*s", (int)strcspn(sealed + 5, "."), sealed + 5);
    return 0;
}

static inline int play_age(struct played *self, const char *const *argv, char **out)
{
    (void)self;
    (void)argv;
    *out = rf_strdup("-----BEGIN AGE ENCRYPTED FILE-----\n");
    return 0;
}

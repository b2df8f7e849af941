/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/guest/programs.h"

#include "base/core/base64.h"
#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/listing.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/health/guest_exec.h"
#include "postinstall/model/record.h"
#include "postinstall/probe/probe.h"

#include <string.h>
#include <sys/stat.h>
#include <zlib.h>

enum { TEXT_MAX = 256 << 10, TRIES = 3 };

#define PLACE "/usr/lib/richtfest"
#define BRINGER                                                                                                        \
    "guest-programs" /* among those that all share: writes them down in the guest, which may be older than it */

static void add(json_t *programs, const char *directory, const char *name)
{
    struct stat status;
    rf_autofree char *path = rf_format("%s/%s", directory, name), *text = NULL;
    if (stat(path, &status) < 0 || !S_ISREG(status.st_mode) || rf_read_file(path, TEXT_MAX, &text, NULL, NULL) < 0)
        return;
    const int mode = status.st_mode & S_IXUSR ? 0755 : 0644; /* whatever umask this tree was made with */
    json_t *program = json_pack("[i,s]", mode, text);        /* NULL where it is no text */
    if (program)
        json_object_set_new(programs, name, program);
}

static void add_all(json_t *programs, const char *directory)
{
    for (rf_autolisting entry = rf_list_directory(directory); rf_listing_next(&entry);)
        if (entry.name[0] != '.')
            add(programs, directory, entry.name);
}

/* {"guest.py": [mode, text], …}; NULL where this machine does not have them. */
static json_t *programs_of(const struct rf_node_guest *guest)
{
    json_t *programs = json_object();
    rf_autofree char *shared = rf_node_path(guest->node, "%s", RF_GUEST_PROGRAMS_DIR),
                     *own = rf_format("%s/files" PLACE, guest->recipe->directory);
    add_all(programs, shared);
    if (json_object_get(programs, BRINGER)) {
        add_all(programs, own);
        return programs;
    }
    json_decref(programs);
    return NULL;
}

static char *text_of(const json_t *programs)
{
    return json_dumps(programs, JSON_COMPACT | JSON_SORT_KEYS);
}

void rf_programs_digest(const struct rf_node_guest *guest, char ret_hex[RF_SHA256_HEX])
{
    rf_autojson json_t *programs = programs_of(guest);
    rf_autofree char *text = programs ? text_of(programs) : NULL;
    *ret_hex = '\0';
    if (text)
        rf_sha256(text, strlen(text), ret_hex);
}

/* A request to the guest agent of more than about 200 KB stalls, so the programs travel compressed. */
#define UNPACK                                                                                                         \
    "import base64, io, sys, zlib; sys.stdin = io.BytesIO(zlib.decompress(base64.b64decode(sys.stdin.read())))\n"

static char *compressed(const char *text)
{
    uLongf size = compressBound(strlen(text));
    rf_autofree unsigned char *packed = rf_alloc(size);
    if (compress(packed, &size, (const Bytef *)text, strlen(text)) != Z_OK)
        abort();
    return rf_base64_encode(packed, size);
}

/* `word` NULL: puts them there. */
static int change(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *agent, const char *word,
                  unsigned seconds, rf_error **err)
{
    rf_autojson json_t *programs = programs_of(guest);
    if (!programs)
        return 0;
    rf_autofree char *text = text_of(programs), *input = compressed(text);
    const char *bringer = json_string_value(json_array_get(json_object_get(programs, BRINGER), 1));
    rf_autojson json_t *argv = json_pack("[s,s,s+]", "/usr/bin/python3", "-c", word ? "" : UNPACK, bringer);
    if (word)
        json_array_append_new(argv, json_string(word));
    return rf_guest_exec(env, agent, argv, word ? "" : input, seconds, err);
}

int rf_programs_bring(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *agent, unsigned seconds,
                      rf_error **err)
{
    if (change(env, guest, agent, NULL, seconds, err) < 0)
        return rf_wrap(err, "cannot install the programs of recipe '%s'", guest->recipe->name);
    return 0;
}

int rf_programs_keep(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *agent, unsigned seconds,
                     rf_error **err)
{
    if (change(env, guest, agent, "keep", seconds, err) < 0)
        return rf_wrap(err, "cannot remove the previous programs");
    return 0;
}

int rf_programs_back(struct rf_step_env *env, const struct rf_node_guest *guest, rf_agent *agent, unsigned seconds,
                     rf_error **err)
{
    if (change(env, guest, agent, "back", seconds, err) < 0)
        return rf_wrap(err, "cannot restore the previous programs");
    return 0;
}

char *rf_programs_refused(const char *root, const char *name)
{
    rf_autojson json_t *known = rf_record_load(rf_record(root, RF_REC_REFUSED, name));
    return rf_json_integer(known, "tries", 0) >= TRIES ? rf_strdup(rf_json_string(known, "programs")) : NULL;
}

int rf_programs_refuse(const struct rf_node_guest *guest, const rf_error *why, bool *ret_again, rf_error **err)
{
    char digest[RF_SHA256_HEX];
    rf_programs_digest(guest, digest);
    rf_autofree char *words = rf_error_text(why), *line = rf_probe_last_line(words);
    rf_autojson json_t *before = rf_record_load(rf_guest_record(guest, RF_REC_REFUSED));
    const char *known = rf_json_string(before, "programs");
    const json_int_t tries = known && strcmp(known, digest) == 0 ? rf_json_integer(before, "tries", 0) : 0;
    rf_autojson json_t *now = json_pack("{s:s,s:I,s:s}", "programs", digest, "tries", tries + 1, "words", line);
    *ret_again = tries + 1 < TRIES;
    return rf_record_save(rf_guest_record(guest, RF_REC_REFUSED), now, err);
}

int rf_programs_taken(const struct rf_node_guest *guest, rf_error **err)
{
    return rf_record_remove(rf_guest_record(guest, RF_REC_REFUSED), err);
}

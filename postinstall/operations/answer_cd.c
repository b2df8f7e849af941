/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/answer_cd.h"

#include "base/core/base64.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/guest/enrol.h"
#include "postinstall/guest/iso.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/operations/answer_review.h"
#include "postinstall/secrets/ca.h"

#include <dirent.h>
#include <errno.h>
#include <fts.h>
#include <libgen.h>
#include <regex.h>
#include <string.h>
#include <sys/stat.h>

#define LABEL "ANSWERS"
#define ANSWER_FILE "autounattend.xml"
#define PLACEHOLDER_NAMES "(name|domain|ca|password|join_data)"
#define DIRECTORY_MAX (64 * RF_MIB) /* the CD is in memory */

enum { TEXT_MAX = 1 << 20, PASSWORD_LENGTH = 24 };

static bool has_domain(const struct rf_node_guest *guest, rf_error **err)
{
    if (!guest->directory)
        rf_fail(err, RF_FAILED, "the answer file joins a domain, but %s has no `directory` in the profile",
                guest->asked->name);
    return guest->directory != NULL;
}

static char *value_name(const struct rf_node_guest *guest, rf_error **err)
{
    (void)err;
    return rf_strdup(guest->asked->name);
}

static char *value_domain(const struct rf_node_guest *guest, rf_error **err)
{
    return has_domain(guest, err) ? rf_strdup(guest->directory->zone) : NULL;
}

static char *value_ca(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autofree char *path = rf_ca_certificate_path(guest->node), *pem = NULL;
    size_t size;
    return rf_read_file(path, TEXT_MAX, &pem, &size, err) < 0 ? NULL : rf_base64_encode(pem, size);
}

static char *value_password(const struct rf_node_guest *guest, rf_error **err)
{
    (void)guest, (void)err;
    return rf_password(PASSWORD_LENGTH);
}

static char *value_join_data(const struct rf_node_guest *guest, rf_error **err)
{
    return has_domain(guest, err) ? rf_enrol_join_data(guest, err) : NULL;
}

/* No value has characters that XML would need to escape. The last one changes the domain. */
static const struct {
    const char *text;
    char *(*value)(const struct rf_node_guest *guest, rf_error **err);
} placeholders[] = {{"{{name}}", value_name},
                    {"{{domain}}", value_domain},
                    {"{{ca}}", value_ca},
                    {RF_ANSWER_PASSWORD, value_password},
                    {"{{join_data}}", value_join_data}};

/* A mistyped one would become a known password. Scripts and GUIDs have braces too, so any other word needs all four. */
static int check_placeholders(const char *path, const char *text, rf_error **err)
{
    static const char pattern[] = "[{][{][[:alnum:][:space:]_.-]+[}][}]|"
                                  "[{][[:space:]]*[{][[:space:]]*" PLACEHOLDER_NAMES "\\b[}]*|"
                                  "[{]*\\b" PLACEHOLDER_NAMES "[}][}]|"
                                  ">[[:space:]]*[{][[:space:]]*" PLACEHOLDER_NAMES "[[:space:]]*[}]";
    RF_CLEANUP(regfree) regex_t suspect = {0};
    regmatch_t match;
    if (regcomp(&suspect, pattern, REG_EXTENDED | REG_ICASE) != 0)
        return rf_fail(err, RF_FAILED, "cannot check the placeholders in %s", path);
    for (const char *at = text; regexec(&suspect, at, 1, &match, 0) == 0; at += match.rm_eo) {
        const char *start = at + match.rm_so + (at[match.rm_so] == '>');
        rf_autofree char *found = rf_format("%.*s", (int)(at + match.rm_eo - start), start);
        const char before = start > text ? start[-1] : ' ';
        bool known = *found != '{' ? before != '>' : found[1] != '{' && before == '$'; /* a script's variable */
        for (size_t i = 0; i < RF_COUNT(placeholders); i++)
            known |= strstr(found, placeholders[i].text) != NULL;
        if (!known)
            return rf_fail(err, RF_FAILED, "%s has the unknown placeholder %s", path, found);
    }
    return 0;
}

static int check_text(const char *path, const char *text, size_t size, rf_error **err)
{
    if (strlen(text) != size)
        return rf_fail(err, RF_FAILED, "%s is not UTF-8 text; save the answer file as UTF-8", path);
    if (check_placeholders(path, text, err) < 0)
        return -1;
    rf_autoxml xmlDoc *document = rf_xml_parse(path, text, err);
    if (document && !xmlStrEqual(rf_xml_root(document)->name, (const xmlChar *)"unattend"))
        return rf_fail(err, RF_FAILED, "%s is no answer file for Windows; for other files, name their directory", path);
    return document ? 0 : -1;
}

static char *read_answers(const char *path, rf_error **err)
{
    rf_autosecret char *text = NULL;
    size_t size;
    if (rf_read_file(path, TEXT_MAX, &text, &size, err) < 0 || check_text(path, text, size, err) < 0)
        return NULL;
    return RF_STEAL(text);
}

static char *fill_in(const struct rf_node_guest *guest, const char *path, char **ret_password, rf_error **err)
{
    rf_autosecret char *text = read_answers(path, err);
    if (!text)
        return NULL;
    for (size_t i = 0; i < RF_COUNT(placeholders); i++) {
        if (!strstr(text, placeholders[i].text))
            continue;
        rf_autosecret char *value = placeholders[i].value(guest, err), *former = text;
        const bool password = placeholders[i].value == value_password;
        text = !value     ? NULL
               : password ? rf_answer_insert_password(former, value)
                          : rf_replace(former, placeholders[i].text, value);
        if (!text)
            return NULL;
        if (password)
            *ret_password = rf_strdup(value);
    }
    return RF_STEAL(text);
}

static bool is_answer_file(const char *name)
{
    return strcasecmp(name, ANSWER_FILE) == 0;
}

static bool is_directory(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 && S_ISDIR(status.st_mode);
}

/* Drops the zero bytes first, because PowerShell writes UTF-16. */
static bool has_placeholder(char *text, size_t size)
{
    size_t length = 0;
    for (size_t i = 0; i < size; i++)
        if (text[i] && text[i] != ' ')
            text[length++] = text[i];
    memset(text + length, 0, size - length);
    for (size_t i = 0; i < RF_COUNT(placeholders); i++)
        if (strcasestr(text, placeholders[i].text))
            return true;
    return false;
}

static int check_answers(const struct rf_node_guest *guest, const char *path, rf_error **err)
{
    rf_autosecret char *text = read_answers(path, err);
    if (!text)
        return -1;
    rf_autojson json_t *warnings = rf_answer_warnings(text, guest);
    for (size_t i = 0; i < json_array_size(warnings); i++)
        fprintf(stderr, "warning: %s: %s\n", path, json_string_value(json_array_get(warnings, i)));
    return (strstr(text, "{{domain}}") || strstr(text, "{{join_data}}")) && !has_domain(guest, err) ? -1 : 0;
}

/* Other files are copied as they are, and a placeholder must not become a password. */
static int check_file(const struct rf_node_guest *guest, const FTSENT *entry, unsigned *answer_files, rf_error **err)
{
    rf_autosecret char *text = NULL;
    size_t size;
    if (entry->fts_level == 1 && is_answer_file(entry->fts_name)) {
        if (++*answer_files > 1)
            return rf_fail(err, RF_FAILED, "%s is a second answer file; keep one", entry->fts_path);
        return check_answers(guest, entry->fts_path, err);
    }
    if (rf_read_file(entry->fts_path, DIRECTORY_MAX, &text, &size, err) < 0)
        return -1;
    if (has_placeholder(text, size))
        return rf_fail(err, RF_FAILED, "%s has placeholders, which work only in the directory's " ANSWER_FILE,
                       entry->fts_path);
    return 0;
}

RF_GUARD(FTS, fts_close);

static int check_directory(const struct rf_node_guest *guest, const char *source, rf_error **err)
{
    RF_CLEANUP(rf_guard_FTS)
    FTS *tree = fts_open((char *[]){(char *)source, NULL}, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
    uint64_t bytes = 0;
    unsigned answer_files = 0;
    for (const FTSENT *entry; tree && (entry = fts_read(tree));) {
        if (entry->fts_info == FTS_D || entry->fts_info == FTS_DP)
            continue;
        if (entry->fts_info != FTS_F)
            return rf_fail(err, RF_FAILED, "%s is no regular file; replace it with a copy", entry->fts_path);
        if ((bytes += (uint64_t)entry->fts_statp->st_size + 1) > DIRECTORY_MAX)
            return rf_fail(err, RF_FAILED, "%s holds more than 64 MiB; put large files on an ISO for --drivers",
                           source);
        if (check_file(guest, entry, &answer_files, err) < 0)
            return -1;
    }
    return bytes ? 0 : rf_fail(err, RF_FAILED, "%s is empty", source);
}

int rf_answer_cd_check(const struct rf_node_guest *guest, const char *source, rf_error **err)
{
    return (is_directory(source) ? check_directory : check_answers)(guest, source, err);
}

/* Setup runs scripts long after the answer file has had to go. */
static int write_scripts(const struct rf_node_guest *guest, const struct rf_iso_file *files, size_t count,
                         rf_error **err)
{
    rf_autofree char *cd = rf_node_scripts_path(guest->node, guest->asked->name);
    rf_autofree struct rf_iso_file *others = NULL;
    size_t kept = 0;
    for (size_t i = 0; i < count; i++)
        if (!files[i].text)
            *(struct rf_iso_file *)rf_array_add(&others, &kept, sizeof(*others)) = files[i];
    return kept ? rf_iso_write(cd, LABEL, others, kept, err) : 0;
}

/* `source` is absolute, because libisofs resolves other paths from the root directory. */
static int write_directory(const struct rf_node_guest *guest, const char *source, const char *cd, char **ret_password,
                           rf_error **err)
{
    rf_autodir DIR *entries = opendir(source);
    rf_autojson json_t *paths = json_array();
    rf_autofree struct rf_iso_file *files = NULL;
    size_t count = 0;
    rf_autosecret char *answers = NULL;
    if (!entries)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", source);
    for (struct dirent *entry; (entry = readdir(entries));) {
        rf_autofree char *joined = rf_format("%s/%s", source, entry->d_name);
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
            continue;
        json_array_append_new(paths, json_string_nocheck(joined));
        const char *path = json_string_value(json_array_get(paths, count));
        const bool filled = !answers && is_answer_file(entry->d_name);
        if (filled && !(answers = fill_in(guest, path, ret_password, err)))
            return -1;
        *(struct rf_iso_file *)rf_array_add(&files, &count, sizeof(*files)) =
            (struct rf_iso_file){.name = strrchr(path, '/') + 1, .text = filled ? answers : NULL, .path = path};
    }
    return write_scripts(guest, files, count, err) < 0 ? -1 : rf_iso_write(cd, LABEL, files, count, err);
}

int rf_answer_cd_write(const struct rf_node_guest *guest, const char *source, char **ret_password, rf_error **err)
{
    rf_autofree char *cd = rf_node_answers_path(guest->node, guest->asked->name), *parent = rf_strdup(cd);
    rf_autofree char *directory = is_directory(source) ? realpath(source, NULL) : NULL;
    if (rf_make_dirs(dirname(parent), 0711, err) < 0)
        return -1;
    if (directory)
        return write_directory(guest, directory, cd, ret_password, err);
    rf_autosecret char *text = fill_in(guest, source, ret_password, err);
    return text ? rf_iso_write(cd, LABEL, &(struct rf_iso_file){ANSWER_FILE, text, NULL}, 1, err) : -1;
}

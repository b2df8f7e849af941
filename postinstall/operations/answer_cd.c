/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/answer_cd.h"

#include "base/core/base64.h"
#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/guest/enrol.h"
#include "postinstall/guest/iso.h"
#include "postinstall/libvirt/xml.h"
#include "postinstall/secrets/ca.h"

#include <dirent.h>
#include <errno.h>
#include <ftw.h>
#include <libgen.h>
#include <string.h>

#define LABEL "ANSWERS"
#define ANSWER_FILE "autounattend.xml"
#define DIRECTORY_MAX (64 * RF_MIB) /* the CD is in memory */

enum { TEXT_MAX = 1 << 20, PASSWORD_LENGTH = 24, OPEN_DIRECTORIES = 16 };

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
                    {"{{password}}", value_password},
                    {"{{join_data}}", value_join_data}};

static int check_text(const char *path, const char *text, size_t size, rf_error **err)
{
    if (strlen(text) != size)
        return rf_fail(err, RF_FAILED, "%s is not UTF-8 text; save the answer file as UTF-8", path);
    for (const char *at = text; (at = strstr(at, "{{")); at++) {
        const size_t length = strspn(at + 2, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_- \t");
        bool known = !length || strncmp(at + 2 + length, "}}", 2) != 0;
        for (size_t i = 0; i < RF_COUNT(placeholders); i++)
            known |= strncmp(at, placeholders[i].text, strlen(placeholders[i].text)) == 0;
        if (!known)
            return rf_fail(err, RF_FAILED, "%s has the unknown placeholder %.*s", path, (int)length + 4, at);
    }
    rf_autoxml xmlDoc *document = rf_xml_parse(path, text, err);
    if (document && !xmlStrEqual(rf_xml_root(document)->name, (const xmlChar *)"unattend"))
        return rf_fail(err, RF_FAILED, "%s is no answer file for Windows; for other files, name their directory", path);
    return document ? 0 : -1;
}

static char *fill_in(const struct rf_node_guest *guest, const char *path, char **ret_password, rf_error **err)
{
    rf_autosecret char *text = NULL;
    size_t size;
    if (rf_read_file(path, TEXT_MAX, &text, &size, err) < 0 || check_text(path, text, size, err) < 0)
        return NULL;
    for (size_t i = 0; i < RF_COUNT(placeholders); i++) {
        if (!strstr(text, placeholders[i].text))
            continue;
        rf_autosecret char *value = placeholders[i].value(guest, err), *former = text;
        text = value ? rf_replace(former, placeholders[i].text, value) : NULL;
        if (!text)
            return NULL;
        if (placeholders[i].value == value_password)
            *ret_password = rf_strdup(value);
    }
    return RF_STEAL(text);
}

static __thread uint64_t directory_bytes; /* nftw(3) passes no argument */

static int count_entry(const char *path, const struct stat *status, int type, struct FTW *place)
{
    (void)path, (void)place;
    directory_bytes += type == FTW_NS ? 0 : (uint64_t)status->st_size;
    return directory_bytes > DIRECTORY_MAX;
}

static int write_directory(const char *source, const char *cd, rf_error **err)
{
    rf_autodir DIR *entries = opendir(source);
    rf_autojson json_t *paths = json_array();
    rf_autofree struct rf_iso_file *files = NULL;
    size_t count = 0;
    directory_bytes = 0;
    if (!entries)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", source);
    if (nftw(source, count_entry, OPEN_DIRECTORIES, FTW_PHYS) > 0)
        return rf_fail(err, RF_FAILED, "%s holds more than 64 MiB; put large files on an ISO for --drivers", source);
    for (struct dirent *entry; (entry = readdir(entries));) {
        rf_autofree char *joined = rf_format("%s/%s", source, entry->d_name);
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
            continue;
        json_array_append_new(paths, json_string_nocheck(joined));
        const char *path = json_string_value(json_array_get(paths, count));
        *(struct rf_iso_file *)rf_array_add(&files, &count, sizeof(*files)) =
            (struct rf_iso_file){.name = strrchr(path, '/') + 1, .path = path};
    }
    return count ? rf_iso_write(cd, LABEL, files, count, err) : rf_fail(err, RF_FAILED, "%s is empty", source);
}

int rf_answer_cd_write(const struct rf_node_guest *guest, const char *source, char **ret_password, rf_error **err)
{
    rf_autofree char *cd = rf_node_answers_path(guest->node, guest->asked->name), *parent = rf_strdup(cd);
    rf_autofree char *inside = rf_format("%s/.", source);
    if (rf_make_dirs(dirname(parent), 0711, err) < 0)
        return -1;
    if (rf_exists(inside))
        return write_directory(inside, cd, err);
    rf_autosecret char *text = fill_in(guest, source, ret_password, err);
    return text ? rf_iso_write(cd, LABEL, &(struct rf_iso_file){ANSWER_FILE, text, NULL}, 1, err) : -1;
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/user_file.h"

#include "base/core/memory.h"
#include "postinstall/catalog/setting.h"
#include "postinstall/office/rows_columns.h"
#include "postinstall/office/rows_encoding.h"
#include "postinstall/office/user_file_columns.h"
#include "postinstall/office/user_file_dn.h"
#include "postinstall/office/user_file_groups.h"
#include "postinstall/office/user_file_state.h"

#include <stdint.h>
#include <string.h>

/* Each group once. An unclear list stays one name, which is invalid. */
static json_t *split_groups(const char *list)
{
    rf_autojson json_t *words = rf_dn_split(list, SIZE_MAX), *seen = json_object();
    json_t *groups = words ? json_array() : json_pack("[s]", list);
    for (size_t i = 0; i < json_array_size(words); i++) {
        const char *word = json_string_value(json_array_get(words, i));
        rf_autofree char *name = rf_dn_is(word) ? rf_dn_common_name(word) : rf_strdup(word);
        rf_autojson json_t *group = json_string(name) ?: json_string(word);
        if (!rf_user_groups_is_everyone(name) && rf_name_set_add(seen, group))
            json_array_append(groups, group);
    }
    return groups;
}

json_t *rf_user_checked(const json_t *user, rf_error **err)
{
    const struct rf_recipe_setting setting = {.type = rf_setting_type("accounts")};
    rf_autojson json_t *given = json_pack("[o]", json_deep_copy(user));
    if (rf_json_string(user, "groups"))
        json_object_set_new(json_array_get(given, 0), "groups", split_groups(rf_json_string(user, "groups")));
    rf_autojson json_t *read = given ? rf_setting_read(&setting, given) : NULL;
    rf_autofree char *wrong = read ? rf_setting_wrong(&setting, read) : rf_strdup("the user's details are not UTF-8");
    if (!wrong)
        return json_incref(json_array_get(read, 0));
    rf_fail(err, RF_USAGE, "%s", wrong + (strncmp(wrong, "[0].", 4) == 0 ? 4 : 0));
    return NULL;
}

struct reading {
    struct rf_rows *rows;
    struct rf_user_groups groups;
    json_t *result, *seen, *skipped; /* the last two have each name's line */
    time_t now;
};

/* Whether an LDIF attribute has another value besides that of `cell`. */
static bool has_several(const struct rf_record *record, const struct rf_cell *cell)
{
    for (size_t i = 0; cell && i < record->count; i++)
        if (record->cells[i].column == cell->column && strcasecmp(record->cells[i].text, cell->text) != 0)
            return true;
    return false;
}

/* Of several account names, the entry's own is in its distinguished name. */
static char *name_of(const struct rf_rows *rows, struct rf_record *record)
{
    const struct rf_cell *cell = rf_rows_best(rows, record, RF_COLUMN_NAME);
    const char *dn = rf_rows_value(rows, record, RF_COLUMN_DN);
    if (has_several(record, cell)) {
        rf_autofree char *own = dn && rf_dn_is(dn) ? rf_dn_common_name(dn) : rf_strdup("");
        for (size_t i = 0; i < record->count; i++)
            if (record->cells[i].column == cell->column && strcasecmp(record->cells[i].text, own) == 0)
                return rf_user_account_name(own);
        record->problem = record->problem ?: rf_strdup("the entry has several account names; remove all but one");
    }
    return rf_user_account_name(cell ? cell->text : "");
}

/* A display name is split only at the given name, because nothing else tells where the surname begins. The domain
 * shows it unchanged. */
static char *surname_of(const struct rf_rows *rows, const struct rf_record *record, const char *name)
{
    const char *surname = rf_rows_value(rows, record, RF_COLUMN_SURNAME);
    const char *given = rf_rows_value(rows, record, RF_COLUMN_GIVEN);
    const struct rf_cell *cell = rf_rows_best(rows, record, RF_COLUMN_DISPLAY);
    if (surname || !cell)
        return rf_strdup(surname);
    const char *display = cell->text, *comma = strstr(display, ", ");
    const bool or_surname = rows->columns[cell->column].or_surname;
    if (given && rf_starts_with(display, given) && display[strlen(given)] == ' ')
        return rf_strdup(display + strlen(given) + 1);
    if (given && comma && strcmp(comma + 2, given) == 0)
        return rf_format("%.*s", (int)(comma - display), display);
    return or_surname || (!given && strcmp(display, name) != 0) ? rf_strdup(display) : NULL;
}

/* Exchange marks the primary address with "SMTP:" in capitals. Microsoft 365 joins the list with "+", which an address
 * may also have before its "@". */
static char *mail_of(const struct rf_rows *rows, const struct rf_record *record)
{
    const char *mail = rf_rows_value(rows, record, RF_COLUMN_MAIL);
    for (size_t i = 0; i < record->count; i++) {
        const char *list = mail ?: rf_rows_cell(rows, record, i, RF_COLUMN_PROXIES);
        const char *primary = list ? strstr(list, "SMTP:") : NULL, *at = primary ? strchr(primary, '@') : NULL;
        if (at)
            return rf_format("%.*s", (int)(at + strcspn(at, "+;,| \n}") - primary - 5), primary + 5);
        if (mail)
            break;
    }
    return rf_strdup(mail);
}

/* The first of the user's names and groups that is garbled, or NULL. */
static const char *garbled(const json_t *user)
{
    static const char *const keys[] = {"name", "given", "surname"};
    const json_t *groups = json_object_get(user, "groups");
    for (size_t i = 0; i < RF_COUNT(keys) + json_array_size(groups); i++) {
        const char *text = i < RF_COUNT(keys) ? rf_json_string(user, keys[i])
                                              : json_string_value(json_array_get(groups, i - RF_COUNT(keys)));
        if (text && rf_rows_is_garbled(text))
            return text;
    }
    return NULL;
}

static const char *expected_in(const struct rf_column *column)
{
    if (column->roles & (RF_COLUMN_ENABLED | RF_COLUMN_DISABLED))
        return "yes or no";
    if (column->roles & RF_COLUMN_STATUS)
        return "active or disabled";
    return column->roles & RF_COLUMN_EXPIRES ? "YYYY-MM-DD or never" : "a number";
}

/* "Status" may also be about something else, such as working hours, unless it calls others active. */
static void refuse_unclear(const struct rf_user_state *state, const char *name, rf_error **err)
{
    const struct rf_column *column = state->unclear;
    rf_autofree char *argument = rf_columns_argument(column);
    rf_autofree char *other = column->roles & RF_COLUMN_STATUS && !column->says_active
                                  ? rf_format(", or add --columns 'ignore=%s' if it is about something else", argument)
                                  : NULL;
    rf_rows_refuse(err, "'%.60s' in column '%s' does not tell whether %.60s may log in; write %s there%s",
                   state->value ?: "", column->title, name, expected_in(column), other ?: "");
}

static json_t *user_of(const struct reading *reading, const struct rf_record *record, const char *name,
                       const struct rf_user_state *state, json_t *groups, rf_error **err)
{
    const struct rf_rows *rows = reading->rows;
    rf_autofree char *mail = mail_of(rows, record), *surname = surname_of(rows, record, name);
    rf_autojson json_t *user =
        json_pack("{s:s,s:s*,s:s*,s:s*,s:O*}", "name", name, "given", rf_rows_value(rows, record, RF_COLUMN_GIVEN),
                  "surname", surname, "mail", mail, "groups", json_array_size(groups) ? groups : NULL);
    if (record->problem)
        rf_rows_refuse(err, "%s", record->problem);
    else if (!*name)
        rf_rows_refuse(err, "the account name is missing");
    else if (state->unclear)
        refuse_unclear(state, name, err);
    else if (json_object_get(reading->seen, name))
        rf_rows_refuse(err, "'%s' is already in line %lld", name, rf_json_integer(reading->seen, name, 0));
    else if (json_object_get(reading->skipped, name))
        rf_rows_refuse(err, "'%s' is skipped in line %lld; keep only the row that is right", name,
                       rf_json_integer(reading->skipped, name, 0));
    else if (garbled(user))
        rf_rows_refuse(err,
                       "'%.100s' has lost letters to a wrong encoding; export as UTF-8 (Export-Csv -Encoding UTF8)",
                       garbled(user));
    else
        return rf_user_checked(user, err);
    return NULL;
}

static void note_losses(struct rf_rows *rows, const struct rf_record *record, const json_t *user,
                        const struct rf_user_state *state)
{
    static const unsigned roles[] = {RF_COLUMN_NAME, RF_COLUMN_GIVEN, RF_COLUMN_SURNAME, RF_COLUMN_MAIL};
    const char *name = rf_json_string(user, "name");
    for (size_t i = 0; i < RF_COUNT(roles); i++) {
        const struct rf_cell *cell = rf_rows_best(rows, record, roles[i]);
        if (has_several(record, cell))
            rf_rows_note(rows, record->line, "%s has several values of %s; only '%s' is used", name,
                         rows->columns[cell->column].title, rf_json_string(user, rf_columns_value(roles[i])));
    }
    if (!json_object_get(user, "mail") && rf_rows_value(rows, record, RF_COLUMN_PROXIES))
        rf_rows_note(rows, record->line, "%s gets no email address: none is marked with SMTP:", name);
    if (!json_object_get(user, "surname") && json_object_get(user, "given") &&
        rf_rows_value(rows, record, RF_COLUMN_DISPLAY))
        rf_rows_note(rows, record->line, "%s gets no surname: the display name does not show it", name);
    if (state->hint)
        rf_rows_note(rows, record->line, "%s is imported, although the ignored column '%s' may disable the account",
                     name, state->hint->title);
    if (state->missing)
        rf_rows_note(rows, record->line, "%s is imported, but may be disabled: '%s' is missing", name,
                     state->missing->title);
    if (state->expires)
        rf_rows_note(rows, record->line, "the expiry date of %s in column '%s' is left out", name, state->expires);
}

static int refuse_hint(const struct rf_column *column, size_t line, rf_error **err)
{
    rf_autofree char *argument = rf_columns_argument(column);
    rf_autofree char *other = column->plain & (RF_COLUMN_ENABLED | RF_COLUMN_DISABLED)
                                  ? NULL
                                  : rf_format(". Only if it is about something else, use 'ignore=%s'", argument);
    return rf_rows_refuse(err,
                          "column '%s' may say in line %zu that an account is disabled; add --columns with "
                          "'enabled=%s' if yes means active, 'disabled=%s' if no does, or 'expires=%s' for dates%s",
                          column->title, line, argument, argument, argument, other ?: "");
}

/* Appends the user's groups to `memberships`, or null if the record is a group or is skipped. */
static int select_user(struct reading *reading, struct rf_record *record, json_t *memberships, rf_error **err)
{
    if (record->group)
        return json_array_append(memberships, json_null());
    rf_autofree char *name = name_of(reading->rows, record);
    const struct rf_user_state state = rf_user_state(reading->rows, record, name, reading->now);
    /* A change record that disables a user must not hide that an earlier record adds that user. */
    const char *change = record->problem ? rf_rows_value(reading->rows, record, RF_COLUMN_CHANGE) : NULL;
    const char *skipped = change && !rf_rows_is_any(change, "add") ? NULL : state.skipped;
    if (!skipped && !record->problem && state.hint && !state.hint->named)
        return refuse_hint(state.hint, record->line, err);
    if (skipped)
        rf_rows_report(reading->rows->skipped, record->line, "%.100s is %s", *name ? name : "the account", skipped);
    if (state.has_left)
        json_object_set_new(reading->skipped, name, json_integer((json_int_t)record->line));
    return json_array_append_new(memberships,
                                 skipped ? json_null() : rf_user_groups_of(&reading->groups, record, name, err));
}

static void add_user(struct reading *reading, struct rf_record *record, json_t *groups)
{
    rf_autofree char *name = name_of(reading->rows, record);
    const struct rf_user_state state = rf_user_state(reading->rows, record, name, reading->now);
    rf_autoerror rf_error *error = NULL;
    rf_user_groups_check(&reading->groups, record, groups);
    json_t *user = user_of(reading, record, name, &state, groups, &error);
    rf_autofree char *why = rf_error_text(error);
    if (!user) {
        rf_rows_report(json_object_get(reading->result, "problems"), record->line, "%.700s", why);
        return;
    }
    note_losses(reading->rows, record, user, &state);
    json_array_append_new(json_object_get(reading->result, "users"), user);
    json_array_append_new(json_object_get(reading->result, "lines"), json_integer((json_int_t)record->line));
    json_object_set_new(reading->seen, name, json_integer((json_int_t)record->line));
}

static bool tells_who_left(const struct rf_rows *rows)
{
    for (size_t i = 0; i < rows->column_count; i++)
        if (rows->columns[i].roles & RF_COLUMNS_STATE && rows->columns[i].filled)
            return true;
    for (const struct rf_record *user = rows->records; user < rows->records + rows->record_count; user++)
        if (!user->group && user->sign && rows->columns[user->sign - 1].sign != RF_SIGN_GUEST)
            return true;
    return false;
}

/* Microsoft Graph fills AccountEnabled only on request. In the other state columns, empty means active. */
static void note_empty_states(struct rf_rows *rows)
{
    for (const struct rf_column *column = rows->columns; column < rows->columns + rows->column_count; column++)
        if (column->roles & (RF_COLUMN_ENABLED | RF_COLUMN_STATUS | RF_COLUMN_CONTROL) && !column->users)
            rf_rows_note(rows, 0,
                         "column '%s' is empty, so disabled accounts are imported too; export its values (in "
                         "PowerShell, with -Property), or remove former staff from the file",
                         column->title);
}

static void note_reversed(struct rf_rows *rows)
{
    for (const struct rf_column *column = rows->columns; column < rows->columns + rows->column_count; column++)
        if (column->reversed)
            rf_rows_note(rows, 0, "--columns gives '%s' the opposite of its usual meaning; check who is skipped",
                         column->title);
}

static int add_users(struct reading *reading, rf_error **err)
{
    struct rf_rows *rows = reading->rows;
    rf_autojson json_t *memberships = json_array();
    if (rf_user_groups_index(&reading->groups, rows, err) < 0)
        return -1;
    for (size_t i = 0; i < rows->record_count; i++)
        if (select_user(reading, &rows->records[i], memberships, err) < 0)
            return -1;
    for (size_t i = 0; i < rows->record_count; i++)
        if (json_is_array(json_array_get(memberships, i)))
            add_user(reading, &rows->records[i], json_array_get(memberships, i));
    note_empty_states(rows);
    note_reversed(rows);
    if (!tells_who_left(rows))
        rf_rows_note(rows, 0,
                     "no column tells who has left, so everyone is imported; remove former staff from the "
                     "file, or name the column in --columns as enabled, disabled or expires");
    rf_user_groups_note_rest(&reading->groups);
    return 0;
}

static void clear_reading(struct reading *reading)
{
    rf_user_groups_clear(&reading->groups);
    json_decref(reading->result);
    json_decref(reading->seen);
    json_decref(reading->skipped);
}

static int read_rows(struct rf_rows *rows, const char *bytes, size_t size, rf_error **err)
{
    rf_autosecret char *text = rf_rows_text(rows, bytes, size, err);
    if (!text || (rf_rows_are_ldif(text) ? rf_rows_read_ldif(rows, text, err) : rf_rows_read_csv(rows, text, err)) < 0)
        return -1;
    if (!rows->users)
        return rf_rows_refuse(err, "no users found: the file has no %s",
                              rows->entries ? "persons" : "rows; it must be CSV or LDIF");
    if (rows->entries > rows->record_count)
        rf_rows_note(rows, 0, "entries that are left out as neither users nor groups, such as computers or OUs: %zu",
                     rows->entries - rows->record_count);
    return rf_user_columns_choose(rows, err);
}

json_t *rf_user_file_read(const char *bytes, size_t size, const struct rf_user_file_options *options, rf_error **err)
{
    RF_CLEANUP(rf_rows_clear)
    struct rf_rows rows = {.encoding = options->encoding,
                           .named = rf_columns_parse(options->columns, err),
                           .skipped = json_array(),
                           .notes = json_array(),
                           .noted = json_object()};
    const char *encoding = rows.named && read_rows(&rows, bytes, size, err) == 0 ? rf_rows_decode(&rows, err) : NULL;
    if (!encoding)
        return NULL;
    RF_CLEANUP(clear_reading)
    struct reading reading = {.rows = &rows, .seen = json_object(), .skipped = json_object(), .now = options->now};
    reading.result = json_pack("{s:[],s:[],s:[],s:O,s:O,s:s}", "users", "lines", "problems", "skipped", rows.skipped,
                               "notes", rows.notes, "encoding", encoding);
    json_object_update_new(reading.result, rf_user_columns_report(&rows));
    return add_users(&reading, err) < 0 ? NULL : json_incref(reading.result);
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/office/user_file_groups.h"

#include "base/core/memory.h"
#include "base/core/printable.h"
#include "postinstall/office/user_file_columns.h"
#include "postinstall/office/user_file_dn.h"

#include <string.h>

#define EVERYONE "Domain Users"
#define EVERYONE_RID "513"
#define NO_GROUP "'%s' is no group; write the groups' names in their column"
#define UNCLEAR_LIST "it is unclear where each distinguished name ends; separate them with semicolons"

enum { FIRST_BUILTIN_RID = 544 };

/* The new domain's built-in groups have English names. `rid` is set where it is the same in every domain. */
static const struct builtin {
    const char *name, *german, *rid;
    bool privileged;
} builtins[] = {
    {EVERYONE, "Domänen-Benutzer|Domänenbenutzer", EVERYONE_RID, false},
    {"Domain Admins", "Domänen-Admins|Domänenadministratoren", "512", true},
    {"Domain Guests", "Domänen-Gäste", "514", false},
    {"Domain Controllers", "Domänencontroller", "516", true},
    {"Cert Publishers", "Zertifikatherausgeber", "517", true},
    {"Schema Admins", "Schema-Admins", "518", true},
    {"Enterprise Admins", "Organisations-Admins", "519", true},
    {"Group Policy Creator Owners", "Richtlinien-Ersteller-Besitzer", "520", true},
    {"Key Admins", "Schlüsseladministratoren", "526", true},
    {"Enterprise Key Admins", "Unternehmensschlüsseladministratoren", "527", true},
    {"Administrators", "Administratoren", "544", true},
    {"Users", "Benutzer", "545", false},
    {"Guests", "Gäste", "546", false},
    {"Account Operators", "Konten-Operatoren", "548", true},
    {"Server Operators", "Server-Operatoren", "549", true},
    {"Print Operators", "Druck-Operatoren", "550", true},
    {"Backup Operators", "Sicherungs-Operatoren", "551", true},
    {"Replicator", "Replikations-Operator", "552", true},
    {"Remote Desktop Users", "Remotedesktopbenutzer", "555", false},
    {"DnsAdmins", "DnsAdmins", NULL, true},
};

/* An ordinary group may be called "Administratoren". Only its place in the old domain makes it the built-in one. */
static const struct builtin *builtin_of(const char *name, bool in_builtin, const char *rid)
{
    for (const struct builtin *one = builtins; one < builtins + RF_COUNT(builtins); one++) {
        const bool distinct = in_builtin || strchr(one->german, '-');
        if (strcasecmp(name, one->name) == 0 || (distinct && rf_rows_is_any(name, one->german)) ||
            (rid && one->rid && strcmp(rid, one->rid) == 0))
            return one;
    }
    return NULL;
}

bool rf_user_groups_is_everyone(const char *name)
{
    return builtin_of(name, false, NULL) == &builtins[0];
}

/* What a group's own entry says about it. */
struct facts {
    const char *name;
    const char *sid, *rid; /* the RID only if it means the same as in the new domain */
    bool system, distribution;
};

static const char *last_number(const char *sid)
{
    return strrchr(sid, '-') ? strrchr(sid, '-') + 1 : sid;
}

/* Whether a group only has the name of a privileged one, whose rights its members must not get. */
static bool is_namesake(const struct builtin *builtin, const struct facts *facts, bool outside_builtin)
{
    if (!builtin || !builtin->privileged)
        return false;
    if (facts->distribution || !builtin->rid)
        return facts->distribution;
    if (facts->sid)
        return strcmp(last_number(facts->sid), builtin->rid) != 0;
    return outside_builtin && strtoul(builtin->rid, NULL, 10) >= FIRST_BUILTIN_RID; /* these cannot be moved */
}

/* `reference` is the group's distinguished or plain name. An overlong name is cut, but stays too long to be valid. */
static json_t *new_entry(const char *reference, const struct facts *facts)
{
    rf_autofree char *common = !facts->name && rf_dn_is(reference) ? rf_dn_common_name(reference) : NULL;
    rf_autofree char *old = rf_printable(rf_format("%.100s", facts->name ?: common ?: reference));
    rf_autofree char *dn = rf_dn_is(reference) ? rf_printable(rf_format("%.200s", reference)) : NULL;
    const bool in_builtin = strcasestr(reference, ",CN=Builtin,");
    const struct builtin *builtin = builtin_of(old, in_builtin, facts->rid);
    const bool namesake = is_namesake(builtin, facts, dn && !in_builtin);
    builtin = namesake ? NULL : builtin;
    return json_pack("{s:s,s:s,s:s*,s:b,s:b,s:b,s:b,s:b}", "name", builtin ? builtin->name : old, "old", old, "dn", dn,
                     "known", builtin != NULL, "system", builtin || in_builtin || facts->system, "privileged",
                     builtin && builtin->privileged, "namesake", namesake, "distribution", facts->distribution);
}

/* The key of a group that may have no entry of its own in the file; the caller owns it. count_steps() must pass
 * before it is looked up. */
static json_t *refer(struct rf_user_groups *groups, const char *reference)
{
    rf_autofree char *cut = rf_format("%.*s", RF_ROWS_VALUE_BYTES, reference), *key = rf_dn_key(cut);
    if (!json_object_get(groups->entries, key) && json_object_size(groups->entries) <= RF_ROWS_GROUPS)
        json_object_set_new_nocheck(groups->entries, key, new_entry(cut, &(struct facts){0}));
    return json_string_nocheck(key);
}

static void add_parent(struct rf_user_groups *groups, const char *prefix, const char *member, json_t *group)
{
    rf_autofree char *name = rf_format("%s%s", prefix, member), *key = rf_dn_key(name);
    if (!json_object_get(groups->parents, key))
        json_object_set_new_nocheck(groups->parents, key, json_array());
    json_array_append(json_object_get(groups->parents, key), group);
}

static int count_steps(struct rf_user_groups *groups, size_t steps, rf_error **err)
{
    groups->steps += steps;
    if (groups->steps > RF_ROWS_VALUES || json_object_size(groups->entries) > RF_ROWS_GROUPS)
        return rf_rows_refuse(err, "there are too many groups or memberships; split the file");
    return 0;
}

/* The names in all of the record's cells with this role, or NULL. LDIF has one distinguished name in each. */
static json_t *listed(const struct rf_rows *rows, const struct rf_record *record, unsigned role)
{
    rf_autojson json_t *all = json_array();
    for (size_t i = 0; i < record->count && json_array_size(all) <= RF_ROWS_VALUES; i++) {
        const char *text = rf_rows_cell(rows, record, i, role);
        if (!text)
            continue;
        const size_t most = RF_ROWS_VALUES + 1 - json_array_size(all);
        rf_autojson json_t *names = rows->ldif && rf_dn_is(text) ? json_pack("[s]", text) : rf_dn_split(text, most);
        if (json_array_extend(all, names) < 0)
            return NULL;
    }
    return RF_STEAL(all);
}

static const char *reference_of(const struct rf_rows *rows, const struct rf_record *group)
{
    return rf_rows_value(rows, group, RF_COLUMN_DN) ?: rf_rows_value(rows, group, RF_COLUMN_GROUP_NAME) ?: "";
}

static char *domain_of(const char *sid)
{
    return rf_format("%.*s", (int)(last_number(sid) - sid), sid);
}

/* The RID of a SID of the users' domain, or NULL. If no user has a SID, any domain may be theirs. */
static const char *own_rid(const struct rf_user_groups *groups, const char *sid)
{
    rf_autofree char *domain = rf_rows_domain_rid(sid) ? domain_of(sid) : NULL;
    const bool own =
        domain && (!*domain || !json_object_size(groups->domains) || json_object_get(groups->domains, domain));
    return own ? last_number(sid) : NULL;
}

/* The well-known RIDs from 544 belong to BUILTIN (S-1-5-32), and those below to the domain (MS-DTYP 2.4.2.4). */
static const char *well_known_rid(const struct rf_user_groups *groups, const char *sid)
{
    if (sid && strncmp(sid, "S-1-5-32-", 9) == 0)
        return strtoul(sid + 9, NULL, 10) >= FIRST_BUILTIN_RID ? sid + 9 : NULL;
    return rf_rows_domain_rid(sid) < FIRST_BUILTIN_RID ? own_rid(groups, sid) : NULL;
}

/* groupType has the bit 0x80000000 for a security group, and PowerShell's GroupCategory has a word. */
static bool is_distribution(const char *type)
{
    return type && !rf_rows_is_any(type, "security") && !(strtoll(type, NULL, 0) & 0x80000000LL);
}

static void add_domain(struct rf_user_groups *groups, const struct rf_record *user)
{
    const char *sid = rf_rows_value(groups->rows, user, RF_COLUMN_SID);
    rf_autofree char *domain = rf_rows_domain_rid(sid) ? domain_of(sid) : NULL;
    if (domain && *domain)
        json_object_set(groups->domains, domain, json_true());
    const char *uid = rf_rows_value(groups->rows, user, RF_COLUMN_UID);
    rf_autofree char *key = uid ? rf_dn_key(uid) : NULL;
    if (key)
        json_object_set_new_nocheck(groups->uids, key, json_string_nocheck(uid));
}

static void add_entry(struct rf_user_groups *groups, const struct rf_record *group)
{
    const struct rf_rows *rows = groups->rows;
    rf_autofree char *key = rf_dn_key(reference_of(rows, group));
    if (json_object_get(groups->entries, key))
        return;
    const char *sid = rf_rows_value(rows, group, RF_COLUMN_SID);
    const struct facts facts = {.name = rf_rows_value(rows, group, RF_COLUMN_GROUP_NAME),
                                .sid = sid,
                                .rid = well_known_rid(groups, sid),
                                .system = rf_rows_is_any(rf_rows_value(rows, group, RF_COLUMN_SYSTEM), "true"),
                                .distribution = is_distribution(rf_rows_value(rows, group, RF_COLUMN_GROUP_TYPE))};
    json_t *entry = new_entry(reference_of(rows, group), &facts);
    json_object_set_new(entry, "line", json_integer((json_int_t)group->line));
    json_object_set_new_nocheck(groups->entries, key, entry);
}

/* memberUid is case-exact (RFC 2307). */
static void add_member(struct rf_user_groups *groups, const struct rf_record *group, const char *member, json_t *key)
{
    rf_autofree char *folded = rf_dn_key(member);
    const char *uid = rf_json_string(groups->uids, folded);
    if (uid && strcmp(uid, member) != 0)
        rf_rows_note(groups->rows, group->line, "the member %.60s is left out: the user's uid is spelled %.60s", member,
                     uid);
    else
        add_parent(groups, "", member, key);
}

static int add_relations(struct rf_user_groups *groups, const struct rf_record *group, rf_error **err)
{
    const struct rf_rows *rows = groups->rows;
    const char *gid = rf_rows_value(rows, group, RF_COLUMN_GID), *sid = rf_rows_value(rows, group, RF_COLUMN_SID);
    const char *rid = own_rid(groups, sid);
    rf_autojson json_t *key = refer(groups, reference_of(rows, group));
    rf_autojson json_t *members = listed(rows, group, RF_COLUMN_MEMBERS),
                       *outer = listed(rows, group, RF_COLUMN_GROUPS);
    if (!members || !outer)
        return rf_rows_refuse(err, "line %zu: " UNCLEAR_LIST, group->line);
    if (count_steps(groups, json_array_size(members) + json_array_size(outer), err) < 0)
        return -1;
    for (size_t i = 0; i < json_array_size(members); i++)
        add_member(groups, group, json_string_value(json_array_get(members, i)), key);
    for (size_t i = 0; i < json_array_size(outer); i++) {
        rf_autojson json_t *parent = refer(groups, json_string_value(json_array_get(outer, i)));
        add_parent(groups, "", reference_of(rows, group), parent);
    }
    if (rf_user_groups_is_everyone(rf_json_string(json_object_get(groups->entries, json_string_value(key)), "name")))
        rid = EVERYONE_RID;
    if (gid)
        add_parent(groups, "=gid=", gid, key);
    if (rid ?: sid)
        add_parent(groups, "=rid=", rid ?: sid, key);
    return count_steps(groups, 0, err);
}

/* Whether the text has one of `separators` between two plain names. */
static bool separates(const char *text, const char *separators)
{
    const char *at = text && !strchr(text, '=') ? strpbrk(text + strspn(text, ",;|\n "), separators) : NULL;
    return at && at[strspn(at, ",;|\n ")];
}

static bool lists_with(const struct rf_rows *rows, const struct rf_record *record, const char *separators)
{
    for (size_t i = 0; i < record->count; i++)
        if (separates(rf_rows_cell(rows, record, i, RF_COLUMN_GROUPS), separators))
            return true;
    return false;
}

int rf_user_groups_index(struct rf_user_groups *groups, struct rf_rows *rows, rf_error **err)
{
    *groups = (struct rf_user_groups){
        rows, json_object(), json_object(), json_object(), json_object(), json_object(), json_object(), 0, false};
    for (size_t i = 0; i < rows->record_count; i++)
        groups->other_separators |= lists_with(rows, &rows->records[i], ";|\n");
    for (size_t i = 0; i < rows->record_count; i++)
        if (!rows->records[i].group)
            add_domain(groups, &rows->records[i]);
    for (size_t i = 0; i < rows->record_count; i++)
        if (rows->records[i].group)
            add_entry(groups, &rows->records[i]);
    for (size_t i = 0; i < rows->record_count; i++)
        if (rows->records[i].group && add_relations(groups, &rows->records[i], err) < 0)
            return -1;
    return 0;
}

void rf_user_groups_clear(struct rf_user_groups *groups)
{
    json_decref(groups->entries);
    json_decref(groups->parents);
    json_decref(groups->origins);
    json_decref(groups->reached);
    json_decref(groups->domains);
    json_decref(groups->uids);
}

static json_t *parents_of(const struct rf_user_groups *groups, const char *prefix, const char *member)
{
    rf_autofree char *name = rf_format("%s%s", prefix, member ?: ""), *key = rf_dn_key(name);
    return member ? json_object_get(groups->parents, key) : NULL;
}

/* Unix gives many a user a private group of the same name, which a domain cannot have. */
static void add_primary(struct rf_user_groups *groups, const struct rf_record *user, const char *name, json_t *keys)
{
    const char *primary = rf_rows_value(groups->rows, user, RF_COLUMN_PRIMARY);
    const bool from_ad = primary && *primary != 'S'; /* there, gidNumber gives no membership */
    const char *gid = from_ad ? NULL : rf_rows_value(groups->rows, user, RF_COLUMN_GID);
    const char *rid = own_rid(groups, primary) ?: primary ?: gid ? NULL : EVERYONE_RID;
    const json_t *found = parents_of(groups, "=rid=", rid) ?: parents_of(groups, "=gid=", gid);
    const json_t *first = json_object_get(groups->entries, json_string_value(json_array_get(found, 0)));
    if (!found && (gid || strcmp(rid, EVERYONE_RID) != 0))
        rf_rows_note(groups->rows, user->line, "the primary group %.20s is left out: the file has no such group",
                     gid ?: rid);
    else if (json_array_size(found) > 1)
        rf_rows_note(groups->rows, user->line, "the primary group %.20s is left out: several groups have this number",
                     gid ?: rid);
    else if (found && strcasecmp(rf_json_string(first, "name"), name) != 0)
        json_array_extend(keys, (json_t *)found);
}

/* A cell that ticks its column instead of naming a group, or NULL. Beside other names, "NO" or "1" may be a group. */
static const char *tick_of(const struct rf_rows *rows, const struct rf_record *user)
{
    for (size_t i = 0; !rows->ldif && i < user->count; i++) {
        const char *text = rf_rows_cell(rows, user, i, RF_COLUMN_GROUPS);
        if (text && (!rows->columns[user->cells[i].column].has_words || strcasestr("x ✓ ✔ ☑ ☒ ✗ ✘ √ • × + *", text)))
            return text;
    }
    return NULL;
}

/* In a forest, each domain has its own administrators. */
static bool administers_other_domain(const struct rf_user_groups *groups, const struct rf_record *user,
                                     const json_t *key)
{
    const json_t *entry = json_object_get(groups->entries, json_string_value(key));
    rf_autofree char *own = rf_dn_key(rf_rows_value(groups->rows, user, RF_COLUMN_DN) ?: "");
    const char *ours = strstr(own, "\ndc="), *theirs = strstr(json_string_value(key), "\ndc=");
    return rf_json_true(entry, "privileged") && ours && theirs && strcmp(ours, theirs) != 0;
}

/* The keys of the groups of which the user is a direct member. */
static json_t *direct_groups(struct rf_user_groups *groups, struct rf_record *user, const char *name, rf_error **err)
{
    rf_autojson json_t *references = listed(groups->rows, user, RF_COLUMN_GROUPS);
    rf_autojson json_t *keys = json_array();
    groups->steps += json_array_size(references);
    if (!references && !user->problem)
        user->problem = rf_strdup(UNCLEAR_LIST);
    if (groups->other_separators && lists_with(groups->rows, user, ","))
        rf_rows_note(groups->rows, user->line,
                     "the groups of %.100s are also split at commas; check that no name contains one", name);
    const char *tick = tick_of(groups->rows, user);
    if (tick && !user->problem)
        user->problem = rf_format(NO_GROUP, tick);
    for (size_t i = 0; i < json_array_size(references) && groups->steps <= RF_ROWS_VALUES; i++) {
        const char *reference = json_string_value(json_array_get(references, i));
        if (!user->problem && (strstr(reference, "ADPropertyValueCollection") || strstr(reference, "System.Object[]") ||
                               strstr(reference, "System.Collections.")))
            user->problem = rf_strdup("PowerShell did not export the groups; join them: $_.MemberOf -join ';'");
        if (!user->problem && rf_rows_is_any(reference, "true|false|yes|ja|nein|wahr|falsch"))
            user->problem = rf_format(NO_GROUP, reference);
        json_array_append_new(keys, refer(groups, reference));
    }
    if (count_steps(groups, 0, err) < 0)
        return NULL;
    json_array_extend(keys, parents_of(groups, "", rf_rows_value(groups->rows, user, RF_COLUMN_UID) ?: name));
    json_array_extend(keys, parents_of(groups, "", rf_rows_value(groups->rows, user, RF_COLUMN_DN)));
    add_primary(groups, user, name, keys);
    for (size_t i = 0; !user->problem && i < json_array_size(keys); i++)
        if (administers_other_domain(groups, user, json_array_get(keys, i)))
            user->problem =
                rf_strdup("the user administers another domain, and would administer this one; remove that group");
    return RF_STEAL(keys);
}

static void note_group(struct rf_rows *rows, const json_t *entry)
{
    const char *name = rf_json_string(entry, "name"), *old = rf_json_string(entry, "old");
    if (rf_json_true(entry, "distribution"))
        rf_rows_note(rows, 0, "the distribution list %s becomes a group, without the rights of groups that contain it",
                     name);
    if (strcasecmp(name, old) != 0)
        rf_rows_note(rows, 0, "the group %s becomes the built-in group %s", old, name);
    if (rf_json_true(entry, "privileged"))
        rf_rows_note(rows, 0, "the members of %s get administrative rights in the domain", name);
    if (!rf_json_true(entry, "known") && (rf_json_true(entry, "system") || builtin_of(name, true, NULL)))
        rf_rows_note(rows, 0, "%s may be a built-in group of the old domain; it keeps its rights only in English",
                     name);
    if (rf_json_string(entry, "dn") && !json_object_get(entry, "line"))
        rf_rows_note(rows, 0, "some groups have no entry in the file, so the groups that contain them are left out");
}

/* For a group's first user. */
static void reach(struct rf_user_groups *groups, const char *key)
{
    json_t *entry = json_object_get(groups->entries, key);
    const char *name = rf_json_string(entry, "name");
    if (json_object_get(groups->reached, key) || rf_user_groups_is_everyone(name))
        return;
    json_object_set_nocheck(groups->reached, key, json_true());
    if (rf_json_true(entry, "namesake")) {
        rf_rows_note(groups->rows, 0,
                     "the group %s is left out: it only has a built-in group's name; rename it in the file", name);
        return;
    }
    note_group(groups->rows, entry);
    rf_autofree char *name_key = rf_dn_key(name);
    if (!json_object_get(groups->origins, name_key))
        json_object_set_new_nocheck(groups->origins, name_key, json_array());
    json_array_append(json_object_get(groups->origins, name_key), json_object_get(entry, "dn"));
}

/* Appends the groups that contain this one. The new domain nests its built-in groups itself, and a
 * distribution list passes on no rights. */
static void add_outer(struct rf_user_groups *groups, const char *key, json_t *keys)
{
    const json_t *entry = json_object_get(groups->entries, key), *outer = json_object_get(groups->parents, key);
    for (size_t i = 0; rf_json_string(entry, "dn") && i < json_array_size(outer); i++) {
        const json_t *parent = json_object_get(groups->entries, json_string_value(json_array_get(outer, i)));
        groups->steps++;
        if (rf_json_true(entry, "system") && rf_json_true(parent, "known") &&
            !rf_rows_is_any(rf_json_string(parent, "name"), "Users|Guests|Administrators"))
            rf_rows_note(groups->rows, 0, "%s contained %s; that membership is left out",
                         rf_json_string(parent, "name"), rf_json_string(entry, "name"));
        if ((rf_json_true(entry, "system") && rf_json_true(parent, "system")) ||
            (rf_json_true(entry, "distribution") && !rf_json_true(parent, "distribution")))
            continue;
        json_array_append(keys, json_array_get(outer, i));
        rf_rows_note(groups->rows, 0, "the members of %s become direct members of %s, which contained that group",
                     rf_json_string(entry, "name"), rf_json_string(parent, "name"));
    }
}

json_t *rf_user_groups_of(struct rf_user_groups *groups, struct rf_record *user, const char *name, rf_error **err)
{
    rf_autojson json_t *keys = direct_groups(groups, user, name, err), *names = json_array();
    rf_autojson json_t *visited = json_object(), *taken = json_object();
    for (size_t i = 0; i < json_array_size(keys) && !user->problem; i++) {
        const char *key = json_string_value(json_array_get(keys, i));
        if (count_steps(groups, 1, err) < 0)
            return NULL;
        reach(groups, key);
        if (json_object_get(visited, key))
            continue;
        json_object_set_nocheck(visited, key, json_true());
        add_outer(groups, key, keys);
        if (rf_json_true(json_object_get(groups->entries, key), "namesake"))
            continue;
        json_t *group = json_object_get(json_object_get(groups->entries, key), "name");
        rf_autofree char *name_key = rf_dn_key(json_string_value(group));
        if (!json_object_get(taken, name_key) && !rf_user_groups_is_everyone(json_string_value(group)))
            json_array_append(names, group);
        json_object_set_nocheck(taken, name_key, json_true());
    }
    return keys ? RF_STEAL(names) : NULL;
}

/* Of PowerShell's "{A, B...}", or of a name with a comma between parentheses. */
static bool is_fragment(const char *name)
{
    const size_t length = strlen(name);
    return !strchr(name, '(') != !strchr(name, ')') || *name == '{' || (length && name[length - 1] == '}');
}

void rf_user_groups_check(const struct rf_user_groups *groups, struct rf_record *user, const json_t *names)
{
    for (size_t i = 0; i < json_array_size(names) && !user->problem; i++) {
        const char *name = json_string_value(json_array_get(names, i));
        rf_autofree char *key = rf_dn_key(name);
        const json_t *origins = json_object_get(groups->origins, key);
        if (!groups->rows->ldif && is_fragment(name))
            user->problem = rf_format("'%.100s' looks like a part of a group's name or of a shortened list; write the "
                                      "complete names, separated by commas",
                                      name);
        else if (json_array_size(origins) > 1)
            user->problem = rf_format("the groups '%s' and '%s' would both become '%s'; rename one in the file, or "
                                      "export the groups with their sAMAccountName",
                                      json_string_value(json_array_get(origins, 0)),
                                      json_string_value(json_array_get(origins, 1)), name);
    }
}

/* The groups that list someone who is not in the file, where the rest of an export or a misspelt name would show. */
static void note_strangers(const struct rf_user_groups *groups)
{
    rf_autojson json_t *strangers = json_copy(groups->parents);
    for (size_t i = 0; i < groups->rows->record_count; i++) {
        const struct rf_record *record = &groups->rows->records[i];
        rf_autofree char *name = rf_user_account_name(rf_rows_value(groups->rows, record, RF_COLUMN_NAME) ?: "");
        const char *uid = rf_rows_value(groups->rows, record, RF_COLUMN_UID);
        rf_autofree char *by_name = rf_dn_key(uid ?: name), *by_dn = rf_dn_key(reference_of(groups->rows, record));
        json_object_del(strangers, by_name);
        json_object_del(strangers, by_dn);
    }
    const char *key;
    json_t *parents;
    json_object_foreach(strangers, key, parents)
    {
        for (size_t i = 0; *key != '=' && i < json_array_size(parents); i++) {
            const json_t *entry = json_object_get(groups->entries, json_string_value(json_array_get(parents, i)));
            if (!rf_json_true(entry, "system"))
                rf_rows_note(groups->rows, (size_t)rf_json_integer(entry, "line", 0),
                             "some members of %s are left out: they are not users or groups of this file",
                             rf_json_string(entry, "name"));
        }
    }
}

void rf_user_groups_note_rest(const struct rf_user_groups *groups)
{
    const char *key;
    json_t *entry;
    json_object_foreach(groups->entries, key, entry)
    {
        if (json_object_get(entry, "line") && !rf_json_true(entry, "system") && !json_object_get(groups->reached, key))
            rf_rows_note(groups->rows, (size_t)rf_json_integer(entry, "line", 0),
                         "the group %s is left out: it is private, or has no imported member",
                         rf_json_string(entry, "name"));
    }
    note_strangers(groups);
}

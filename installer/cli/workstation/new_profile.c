/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/cli/workstation/new_profile.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/cli/json_output.h"
#include "postinstall/catalog/recipe.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

/* Whether every YAML parser reads the text unquoted as this string. */
static bool is_plain(const char *text)
{
    static const char *const keywords[] = {"null", "true", "false", "yes", "no", "on", "off", "y", "n"};
    static const char safe[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._/+=@- ";
    for (size_t i = 0; i < RF_COUNT(keywords); i++)
        if (strcasecmp(text, keywords[i]) == 0)
            return false;
    return isalpha((unsigned char)*text) && !text[strspn(text, safe)] && text[strlen(text) - 1] != ' ';
}

static void put(char **text, const char *before, const char *value)
{
    rf_autojson json_t *json = rf_json_lossy(value);
    rf_autofree char *quoted = json_dumps(json, JSON_ENCODE_ANY);
    rf_append(text, "%s%s\n", before, is_plain(value) ? value : quoted);
}

static bool is_given(const char *answer)
{
    return answer && strcasecmp(answer, "none") != 0;
}

static void put_each(char **text, const char *before, const char *list)
{
    rf_autofree char *copy = rf_strdup(list);
    for (char *rest = copy, *word; (word = strsep(&rest, ", "));)
        if (*word)
            put(text, before, word);
}

static void put_dns(char **text, const char *dns)
{
    rf_append(text, "%s", is_given(dns) ? "    dns:\n" : "    # dns: [203.0.113.53]\n");
    if (is_given(dns))
        put_each(text, "      - ", dns);
}

static void put_node(char **text, const struct rf_new_answers *answers)
{
    rf_append(text,
              "node:\n  # The disks are marked with this id. Keep it for the node's lifetime, even on new hardware.\n");
    put(text, "  id: ", answers->id ? answers->id : "node");
    put(text, "  hostname: ", answers->hostname);
    put(text, "  timezone: ", answers->timezone ? answers->timezone : "UTC");
    rf_append(text,
              "  # Only these accounts can log in. Generated passwords are encrypted to their keys.\n  admins:\n");
    put(text, "    - name: ", answers->admin ? answers->admin : "ops");
    rf_append(text, "      ssh_keys:\n");
    rf_autofree char *keys = rf_strdup(answers->keys ? answers->keys : "ssh-ed25519 " RF_EXAMPLE_KEY);
    for (char *rest = keys, *line; (line = strsep(&rest, "\r\n"));)
        if (*line && *line != '#')
            put(text, "        - ", line);
}

static int put_network(char **text, const char *ip, const char *dns, rf_error **err)
{
    const bool dhcp = !ip || strcasecmp(ip, "dhcp") == 0;
    if (dhcp && is_given(dns)) {
        rf_append(text, "\nnetwork:\n  uplink:\n");
        put_dns(text, dns);
        return 0;
    }
    if (dhcp) {
        rf_append(text, "\n# The uplink uses DHCP. For a static address:\n"
                        "# network:\n#   uplink:\n#     address: 203.0.113.10/24\n#     gateway: 203.0.113.1\n");
        return 0;
    }
    rf_autofree char *copy = rf_strdup(ip);
    char *gateway = copy;
    const char *address = strsep(&gateway, ",");
    if (!gateway)
        return rf_fail(err, RF_USAGE,
                       "expected dhcp or ADDRESS/PREFIX,GATEWAY, for example 203.0.113.10/24,203.0.113.1");
    const bool ipv6 = strchr(address, ':');
    rf_append(text, "\nnetwork:\n  uplink:\n%s", ipv6 ? "    address: none\n" : "");
    put(text, ipv6 ? "    address6: " : "    address: ", address);
    put(text, ipv6 ? "    gateway6: " : "    gateway: ", gateway + strspn(gateway, " "));
    put_dns(text, dns);
    return 0;
}

static void put_storage(char **text, const struct rf_new_answers *answers)
{
    rf_append(text, "\nstorage:\n");
    put(text, "  level: ", answers->level ? answers->level : "single");
    if (answers->disks) {
        rf_append(
            text,
            "  disks:\n    # Exactly this many disks must match. If the server has more, select them with `match`.\n");
        rf_append(text, "    count: %s\n", answers->disks);
        rf_append(text, "    # match: {size: \">= 1 TB\", transport: nvme}\n");
    }
    rf_append(text,
              "  # Disks that hold data are refused. The installer then prints the line that permits wiping them.\n"
              "  foreign: refuse\n");
}

/* A required setting's value as it follows from the node's domain; NULL if only the user knows it. */
static char *derive(const struct rf_recipe_setting *setting, const char *guest, const char *domain)
{
    if (strcmp(setting->type->name, "host") == 0)
        return rf_format("%s.%s", guest, domain);
    if (strcmp(setting->type->name, "realm") != 0)
        return NULL;
    char *realm = rf_format("ad.%s", domain);
    for (char *c = realm; *c; c++)
        *c = (char)toupper((unsigned char)*c);
    return realm;
}

static const char *underivable_setting(const rf_recipe *recipe)
{
    for (size_t i = 0; i < recipe->settings_count; i++) {
        rf_autofree char *value = derive(&recipe->settings[i], "", "");
        if (recipe->settings[i].required && !value)
            return recipe->settings[i].name;
    }
    return NULL;
}

char *rf_new_recipes_text(void)
{
    rf_autojson json_t *names = rf_recipe_names(rf_recipes_dir());
    rf_autoproblems rf_problems ignored = {0};
    char *text = rf_strdup("");
    for (size_t i = 0; i < json_array_size(names); i++) {
        rf_autorecipe rf_recipe *recipe =
            rf_recipe_load(rf_recipes_dir(), json_string_value(json_array_get(names, i)), &ignored);
        if (recipe && !recipe->fetch.manual && !underivable_setting(recipe))
            rf_append(&text, "  %-18s %s\n", recipe->name, recipe->title);
    }
    return text;
}

struct guests {
    struct guest {
        const char *name, *recipe_name;
        rf_recipe *recipe; /* NULL if unknown, which the validation reports with a suggestion */
    } * items;
    size_t count;
    const char *controller;
};

static void clear(struct guests *guests)
{
    for (size_t i = 0; i < guests->count; i++)
        rf_recipe_free(guests->items[i].recipe);
    free(guests->items);
}

/* Borrows `list`, and cuts it into its words. */
static int parse_guests(char *list, struct guests *guests, rf_error **err)
{
    rf_autoproblems rf_problems ignored = {0};
    for (char *word; (word = strsep(&list, ", "));) {
        if (!*word)
            continue;
        struct guest *guest = rf_array_add(&guests->items, &guests->count, sizeof(*guest));
        guest->name = strsep(&word, "=");
        guest->recipe_name = word ? word : guest->name;
        if (!strchr(guest->recipe_name, '/'))
            guest->recipe = rf_recipe_load(rf_recipes_dir(), guest->recipe_name, &ignored);
        if (!guest->recipe)
            continue;
        const char *setting = underivable_setting(guest->recipe);
        if (setting)
            return rf_fail(err, RF_USAGE, "the recipe %s needs the setting `%s`; add this guest to the file afterwards",
                           guest->recipe_name, setting);
        if (guest->recipe->serves_directory && !word)
            guest->name = "dc1"; /* a domain computer's name has at most 15 characters */
        if (guest->recipe->serves_directory && !guests->controller)
            guests->controller = guest->name;
    }
    return 0;
}

static void put_guest(char **text, const struct guest *guest, const char *controller, const char *domain)
{
    const rf_recipe *recipe = guest->recipe;
    put(text, "  - name: ", guest->name);
    put(text, "    recipe: ", guest->recipe_name);
    if (!recipe)
        return;
    rf_autofree char *memory = rf_size_text(recipe->defaults.memory), *disk = rf_size_text(recipe->defaults.disk);
    rf_append(text, "    # cores: %u\n    # memory: %s\n    # disk: %s\n", recipe->defaults.cores, memory, disk);
    if (controller && recipe->wants_directory != RF_DIRECTORY_NONE)
        put(text, "    directory: ", controller);
    const char *heading = "    settings:\n";
    for (size_t i = 0; i < recipe->settings_count; i++) {
        const struct rf_recipe_setting *setting = &recipe->settings[i];
        if (!setting->required)
            continue;
        rf_autofree char *value = derive(setting, guest->name, domain), *key = rf_format("      %s: ", setting->name);
        rf_append(text, "%s      # %.*s\n", heading, (int)strcspn(setting->title, "\r\n"), setting->title);
        put(text, key, value);
        heading = "";
    }
}

static int put_guests(char **text, const struct rf_new_answers *answers, rf_error **err)
{
    rf_autofree char *list = is_given(answers->guests) ? rf_spell_lower(answers->guests) : NULL;
    RF_CLEANUP(clear) struct guests guests = {0};
    if (parse_guests(list, &guests, err) < 0)
        return -1;
    const char *dot = strchr(answers->hostname, '.');
    const char *domain = dot && strchr(dot + 1, '.') ? dot + 1 : answers->hostname;
    rf_append(text, "\n# The virtual machines. `richtfest recipe list` shows the recipes.\n%s",
              guests.count ? "guests:\n" : "# guests:\n#   - name: vm1\n#     recipe: debian\n");
    for (size_t i = 0; i < guests.count; i++)
        put_guest(text, &guests.items[i], guests.controller, domain);
    return 0;
}

static void put_alerts(char **text, const struct rf_new_answers *answers)
{
    if (!is_given(answers->alerts)) {
        rf_append(text, "\n# Alerts:\n# monitoring:\n#   email: {server: \"mail.example.com:587\", from: "
                        "node@example.com, to: ops@example.com}\n");
        return;
    }
    const char *smtp = answers->smtp ?: "localhost:25", *at = strrchr(smtp, '@');
    rf_autofree char *user = rf_format("%.*s", at ? (int)(at - smtp) : 0, smtp);
    rf_autofree char *sender = strchr(user, '@') ? rf_strdup(user) : rf_format("richtfest@%s", answers->hostname);
    rf_append(text,
              "\n# Alerts. On the node, `richtfest alerts login email` stores the password.\nmonitoring:\n  email:\n");
    put(text, "    server: ", at && !strchr(user, ':') ? at + 1 : smtp); /* with a password, it is refused */
    if (at)
        put(text, "    user: ", user);
    put(text, "    from: ", sender);
    rf_append(text, "    to:\n");
    put_each(text, "      - ", answers->alerts);
}

static void put_services(char **text, const struct rf_new_answers *answers)
{
    const bool peers = is_given(answers->peers), backup = is_given(answers->backup);
    rf_append(text,
              "\n# RDP and file shares are reachable only through the VPN. List the devices that may connect:\n%s",
              peers ? "access:\n  vpn:\n    peers:\n" : "# access:\n#   vpn:\n#     peers:\n");
    put_each(text, peers ? "      - name: " : "#       - name: ", peers ? answers->peers : "laptop");
    rf_append(text, "\n# Daily backups. On the node, `richtfest backup login` stores the credentials.\n");
    put(text, backup ? "backup:\n  repository: " : "# backup:\n#   repository: ",
        backup ? answers->backup : "sftp:user@backup.example.com:node");
    put_alerts(text, answers);
}

int rf_new_profile_text(const struct rf_new_answers *answers, char **ret_text, rf_error **err)
{
    rf_autofree char *text = rf_strdup("# A Richtfest profile. Run `richtfest check` on it after each change.\n"
                                       "# `richtfest docs profile` explains every key.\nrichtfest: 1\n\n");
    if (answers->disks && answers->disks[strspn(answers->disks, "0123456789")])
        return rf_fail(err, RF_USAGE, "expected a number");
    put_node(&text, answers);
    if (put_network(&text, answers->ip, answers->dns, err) < 0)
        return -1;
    put_storage(&text, answers);
    if (put_guests(&text, answers, err) < 0)
        return -1;
    put_services(&text, answers);
    rf_append(&text, "\n# To receive every event as an HTTP POST:\n"
                     "# report:\n#   url: https://hooks.example.com/richtfest\n");
    *ret_text = RF_STEAL(text);
    return 0;
}

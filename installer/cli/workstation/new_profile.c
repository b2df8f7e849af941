/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/cli/workstation/new_profile.h"

#include "base/core/ip.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/cli/json_output.h"
#include "postinstall/catalog/recipe.h"
#include "profiles/schema/patterns_upkeep.h"
#include "profiles/yaml/yaml.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <fnmatch.h>
#include <string.h>
#include <strings.h>

/* Unless a recipe has that name, it stands for WINDOWS_RECIPE with the machine that Windows requires. */
#define WINDOWS "windows"
#define WINDOWS_RECIPE "custom"
static const char *const windows_keys[] = {
    "memory: 8 GB", "disk: 80 GB", "settings: {firmware: uefi, tpm: true, clock: local, hyperv: true, port: 3389}"};

enum { RDP_PORT = 3389 };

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

bool rf_new_has_lan(const struct rf_new_answers *answers)
{
    bool yes = false;
    return answers->lan && (rf_spell_boolean(answers->lan, &yes) ? yes : strcasecmp(answers->lan, "y") == 0);
}

char *rf_new_address_after(const char *text, unsigned count)
{
    rf_autofree char *written = rf_format("%.*s", (int)strcspn(text, "/,"), text);
    char result[INET_ADDRSTRLEN];
    struct in_addr address;
    if (inet_pton(AF_INET, written, &address) != 1)
        return NULL;
    address.s_addr = htonl(ntohl(address.s_addr) + count);
    return rf_strdup(inet_ntop(AF_INET, &address, result, sizeof(result)));
}

static int check_lan(const struct rf_new_answers *answers, rf_error **err)
{
    rf_autofree char *own = rf_new_address_after(answers->ip ?: "", 0);
    rf_autofree char *network = own ? rf_format("%.*s", (int)strcspn(answers->ip, ","), answers->ip) : NULL;
    if (answers->lan && !rf_spell_boolean(answers->lan, &(bool){0}) && fnmatch("[YyNn]", answers->lan, 0) != 0)
        return rf_fail(err, RF_USAGE, "expected yes or no");
    if (rf_new_has_lan(answers) && !own)
        return rf_fail(err, RF_USAGE, "a server for the PCs of its network needs a static IPv4 address; add --ip");
    if (!rf_new_has_lan(answers) && (answers->mac || answers->lan_address))
        return rf_fail(err, RF_USAGE, "requires --lan yes");
    if (answers->lan_address && !rf_ip_overlap(answers->lan_address, network))
        return rf_fail(err, RF_USAGE, "expected an address in the network of %s", network);
    return 0;
}

static void put_bridge(char **text, const struct rf_new_answers *answers)
{
    if (!rf_new_has_lan(answers)) {
        rf_append(text, "# For PCs in the server's own network, add a bridge before you install (how-to/office.md in "
                        "the manual).\n");
        return;
    }
    put(text, "    match:\n      mac: ", answers->mac ?: "52:54:00:00:00:01");
    rf_append(text, "  # Guests with `bridge` are in the server's network. Only the installer creates this bridge.\n"
                    "  bridges: [{name: lan, uplink: true}]\n");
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

static int put_encryption(char **text, const char *method, rf_error **err)
{
    const bool given = is_given(method);
    if (given && !rf_spell_is_choice(method, "tpm2") && !rf_spell_is_choice(method, "passphrase"))
        return rf_fail(err, RF_USAGE, "expected none, tpm2 or passphrase; for tang, edit the file afterwards");
    rf_append(text,
              "  # The guests' disks can be encrypted only at installation. Unlock by tpm2, passphrase or tang.\n");
    put(text, given ? "  encryption:\n    unlock: " : "  # encryption:\n  #   unlock: ", given ? method : "tpm2");
    return 0;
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
    rf_autofree char *later = NULL;
    char *text = rf_strdup("");
    for (size_t i = 0; i < json_array_size(names); i++) {
        rf_autorecipe rf_recipe *recipe =
            rf_recipe_load(rf_recipes_dir(), json_string_value(json_array_get(names, i)), &ignored);
        if (recipe)
            rf_append(underivable_setting(recipe) ? &later : &text, "  %-18s %s\n", recipe->name, recipe->title);
    }
    rf_append(&text, "  %-18s %s\n", WINDOWS, "the recipe " WINDOWS_RECIPE ", set up for your own Windows ISO or VM");
    if (later)
        rf_append(&text, "These need more settings; add them to the file afterwards:\n%s", later);
    return text;
}

struct guests {
    struct guest {
        const char *name, *recipe_name;
        rf_recipe *recipe; /* NULL if unknown, which the validation reports with a suggestion */
        bool windows;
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

static void load_recipe(struct guest *guest)
{
    rf_autoproblems rf_problems ignored = {0};
    if (!strchr(guest->recipe_name, '/'))
        guest->recipe = rf_recipe_load(rf_recipes_dir(), guest->recipe_name, &ignored);
    guest->windows = !guest->recipe && strcmp(guest->recipe_name, WINDOWS) == 0;
    if (guest->windows) {
        guest->recipe_name = WINDOWS_RECIPE;
        guest->recipe = rf_recipe_load(rf_recipes_dir(), WINDOWS_RECIPE, &ignored);
    }
}

/* Borrows `list`, and cuts it into its words. */
static int parse_guests(char *list, struct guests *guests, rf_error **err)
{
    for (char *word; (word = strsep(&list, ", "));) {
        if (!*word)
            continue;
        struct guest *guest = rf_array_add(&guests->items, &guests->count, sizeof(*guest));
        guest->name = strsep(&word, "=");
        guest->recipe_name = word ? word : guest->name;
        load_recipe(guest);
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

/* For an optional setting without which few guests are of use; or NULL. The examples fit together. */
static const char *example_of(const rf_recipe *recipe, const struct rf_recipe_setting *setting, bool in_domain)
{
    if (setting->type == &rf_setting_shares)
        return "[{name: Documents, write: [staff]}]";
    if (setting->type == &rf_setting_accounts && !(setting->without_directory && in_domain))
        return setting->groups ? "[{name: anna, groups: [staff]}]" : "[{name: anna}]";
    for (size_t i = 0; i < recipe->settings_count; i++)
        if (recipe->settings[i].groups_setting == setting)
            return "[staff]";
    return NULL;
}

static void put_settings(char **text, const struct guest *guest, bool in_domain, const char *domain)
{
    const rf_recipe *recipe = guest->recipe;
    rf_autofree char *lines = NULL;
    bool required = false;
    for (size_t i = 0; i < recipe->settings_count; i++) {
        const struct rf_recipe_setting *setting = &recipe->settings[i];
        const char *example = example_of(recipe, setting, in_domain);
        if (!setting->required && !example)
            continue;
        rf_autofree char *value = derive(setting, guest->name, domain), *key = rf_format("      %s: ", setting->name);
        if (setting->required && !value)
            continue;
        rf_append(&lines, "      # %.*s\n", (int)strcspn(setting->title, "\r\n"), setting->title);
        if (setting->required)
            put(&lines, key, value);
        else
            rf_append(&lines, "      # %s: %s\n", setting->name, example);
        required |= setting->required;
    }
    if (lines)
        rf_append(text, "    %ssettings:\n%s", required ? "" : "# ", lines);
}

static void put_size(char **text, const struct guest *guest)
{
    const struct rf_recipe_size *size = &guest->recipe->defaults;
    rf_autofree char *memory = rf_size_text(size->memory), *disk = rf_size_text(size->disk);
    rf_append(text, "    # cores: %u\n", size->cores);
    if (strcmp(guest->recipe_name, WINDOWS_RECIPE) != 0) {
        rf_append(text, "    # memory: %s\n    # disk: %s\n", memory, disk);
        return;
    }
    if (guest->windows)
        rf_append(text, "    # The health check connects to `port`, so enable Remote Desktop.\n");
    else
        rf_append(text, "    # The defaults are %s of memory, %s of disk and BIOS. For Windows:\n", memory, disk);
    for (size_t i = 0; i < RF_COUNT(windows_keys); i++)
        rf_append(text, "    %s%s\n", guest->windows ? "" : "# ", windows_keys[i]);
}

static void put_guest(char **text, const struct guest *guest, const char *controller, const char *domain)
{
    put(text, "  - name: ", guest->name);
    put(text, "    recipe: ", guest->recipe_name);
    if (!guest->recipe)
        return;
    const bool in_domain = controller && guest->recipe->wants_directory != RF_DIRECTORY_NONE &&
                           (guest->windows || !guest->recipe->fetch.manual);
    put_size(text, guest);
    if (in_domain)
        put(text, "    directory: ", controller);
    put_settings(text, guest, in_domain, domain);
}

/* PCs reach web applications through the node's proxy. */
static bool serves_pcs(const struct guest *guest)
{
    const rf_recipe *recipe = guest->recipe;
    return recipe && (recipe->serves_directory || recipe->serves_drives || guest->windows ||
                      (!recipe->fetch.manual && !recipe->fetch.url && rf_recipe_opens_to_vpn(recipe, RDP_PORT)));
}

static void put_lan(char **text, const struct rf_new_answers *answers, unsigned index)
{
    const char *prefix = strchr(answers->ip, '/') ?: "";
    rf_autofree char *address =
        rf_new_address_after(answers->lan_address ?: answers->ip, index + !answers->lan_address);
    rf_append(text, "    bridge: lan\n    lan: {address: %s%.*s, open: recipe}\n", address ?: "",
              (int)strcspn(prefix, ","), prefix);
}

static const char *domain_of(const char *hostname)
{
    const char *dot = strchr(hostname, '.');
    return dot && strchr(dot + 1, '.') ? dot + 1 : hostname;
}

/* The first domain controller, or else the first existing domain if `member` can join that; or NULL. */
static const char *controller_of(const rf_profile *profile, const struct guest *member)
{
    rf_autoproblems rf_problems ignored = {0};
    for (const struct rf_guest *guest = profile->guests; guest && guest < profile->guests + profile->guests_count;
         guest++) {
        rf_autorecipe rf_recipe *recipe =
            guest->recipe ? rf_recipe_load(rf_recipes_dir(), guest->recipe, &ignored) : NULL;
        if (recipe && recipe->serves_directory && guest->state == RF_STATE_RUNNING)
            return guest->name;
    }
    return profile->directories_count && !member->windows ? profile->directories[0].name : NULL;
}

rf_node *rf_new_guest(const rf_profile *profile, const char *name, const char *recipe_name, const char *bridge)
{
    rf_autoproblems rf_problems ignored = {0};
    struct guest guest = {.name = name, .recipe_name = recipe_name};
    rf_autofree char *text = NULL;
    load_recipe(&guest);
    rf_autorecipe rf_recipe *recipe = guest.recipe;
    put_guest(&text, &guest, controller_of(profile, &guest), domain_of(profile->node.hostname ?: ""));
    if (bridge)
        put(&text, "    bridge: ", bridge);
    if (bridge && recipe && serves_pcs(&guest))
        rf_append(&text, "    lan: {open: recipe}\n");
    rf_autonode rf_node *list = rf_yaml_read("", text, strlen(text), &ignored);
    rf_node *entry = rf_alloc(sizeof(*entry));
    rf_node_assign(entry, list ? list->children : &(rf_node){.kind = RF_NODE_MAP});
    return entry;
}

bool rf_new_needs_system(const char *recipe_name)
{
    struct guest guest = {.recipe_name = recipe_name};
    load_recipe(&guest);
    rf_autorecipe rf_recipe *recipe = guest.recipe;
    return recipe && recipe->fetch.manual;
}

static int put_guests(char **text, const struct rf_new_answers *answers, rf_error **err)
{
    rf_autofree char *list = is_given(answers->guests) ? rf_spell_lower(answers->guests) : NULL;
    RF_CLEANUP(clear) struct guests guests = {0};
    if (parse_guests(list, &guests, err) < 0)
        return -1;
    const char *domain = domain_of(answers->hostname);
    rf_append(text,
              "\n# The virtual machines. `richtfest recipe list` shows the recipes.\n"
              "# To change a guest's size, add keys such as `cores: 1`, `memory: 1 GiB` and `disk: 20 GB`.\n%s",
              guests.count ? "guests:\n" : "# guests:\n#   - name: vm1\n#     recipe: debian\n");
    for (unsigned i = 0, bridged = 0; i < guests.count; i++) {
        put_guest(text, &guests.items[i], guests.controller, domain);
        if (rf_new_has_lan(answers) && serves_pcs(&guests.items[i]))
            put_lan(text, answers, bridged++);
    }
    return 0;
}

static int put_alerts(char **text, const struct rf_new_answers *answers, rf_error **err)
{
    if (!is_given(answers->alerts)) {
        rf_append(text, "\n# Alerts:\n# monitoring:\n#   email: {server: \"mail.example.com:587\", from: "
                        "node@example.com, to: ops@example.com}\n");
        return 0;
    }
    const char *smtp = answers->smtp ?: "localhost:25", *at = strrchr(smtp, '@');
    rf_autofree char *user = rf_format("%.*s", at ? (int)(at - smtp) : 0, smtp);
    rf_autofree char *wrong = NULL, *server = rf_pattern_read(&rf_pattern_smtp_server, at ? at + 1 : smtp, &wrong);
    if (!server || strchr(user, ':')) /* the answer may hold a password, so it is not repeated */
        return rf_fail(err, RF_USAGE,
                       "expected [USER@]HOST:PORT without a password, for example mail.example.com:587 or "
                       "alerts@example.com@mail.example.com:465");
    rf_autofree char *sender = strchr(user, '@') ? rf_strdup(user) : rf_format("richtfest@%s", answers->hostname);
    rf_append(text,
              "\n# Alerts. On the node, `richtfest alerts login email` stores the password.\nmonitoring:\n  email:\n");
    put(text, "    server: ", at ? at + 1 : smtp);
    if (at)
        put(text, "    user: ", user);
    put(text, "    from: ", sender);
    rf_append(text, "    to:\n");
    put_each(text, "      - ", answers->alerts);
    return 0;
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
}

int rf_new_profile_text(const struct rf_new_answers *answers, char **ret_text, rf_error **err)
{
    rf_autofree char *text = rf_strdup("# A Richtfest profile. Run `richtfest check` on it after each change.\n"
                                       "# `richtfest docs profile` explains every key.\nrichtfest: 1\n\n");
    if (answers->disks && answers->disks[strspn(answers->disks, "0123456789")])
        return rf_fail(err, RF_USAGE, "expected a number");
    put_node(&text, answers);
    if (put_network(&text, answers->ip, answers->dns, err) < 0 || check_lan(answers, err) < 0)
        return -1;
    put_bridge(&text, answers);
    put_storage(&text, answers);
    if (put_encryption(&text, answers->encryption, err) < 0 || put_guests(&text, answers, err) < 0)
        return -1;
    put_services(&text, answers);
    if (put_alerts(&text, answers, err) < 0)
        return -1;
    rf_append(&text, "\n# To receive every event as an HTTP POST:\n"
                     "# report:\n#   url: https://hooks.example.com/richtfest\n");
    *ret_text = RF_STEAL(text);
    return 0;
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Of recipe.yaml: what the guest is to others: ports, published name, directory, backup, reconfiguration. */
#include "base/core/memory.h"
#include "base/core/units.h"
#include "base/core/version.h"
#include "postinstall/catalog/recipe_read.h"

#include <ctype.h>
#include <string.h>

enum { PORT_MAX = 65535, HTTP_PORT = 80 };

#define BODY_DEFAULT (UINT64_C(1) * RF_GIB)

static const struct {
    const char *word;
    unsigned to;
} audiences[] = {{"members", RF_TO_MEMBERS}, {"guests", RF_TO_GUESTS}, {"vpn", RF_TO_VPN}, {"peers", RF_TO_PEERS}};

static unsigned read_audience(const struct rf_reader *at, const rf_node *node)
{
    for (size_t i = 0; i < RF_COUNT(audiences); i++)
        if (node->kind == RF_NODE_TEXT && strcmp(audiences[i].word, node->text) == 0)
            return audiences[i].to;
    rf_reader_problem(at, "to", "unknown value '%s'; use members, guests, peers or vpn",
                      node->kind == RF_NODE_TEXT ? node->text : "a nested list");
    return 0;
}

/* A word or a list of words. */
static unsigned read_to(const struct rf_reader *at, unsigned fallback)
{
    const rf_node *node = at->node ? rf_node_child(at->node, "to") : NULL;
    unsigned to = 0;
    if (!node)
        return fallback;
    if (node->kind == RF_NODE_TEXT)
        return read_audience(at, node);
    for (size_t i = 0; i < node->count; i++)
        to |= read_audience(at, &node->children[i]);
    return to;
}

bool rf_port_range_parse(const char *text, unsigned *ret_first, unsigned *ret_last)
{
    char *end;
    if (!isdigit((unsigned char)*text))
        return false;
    const unsigned long first = strtoul(text, &end, 10);
    const unsigned long last = *end == '-' && isdigit((unsigned char)end[1]) ? strtoul(end + 1, &end, 10) : first;
    if (*end || first == 0 || first > last || last > PORT_MAX)
        return false;
    *ret_first = (unsigned)first;
    *ret_last = (unsigned)last;
    return true;
}

bool rf_recipe_opens_to_vpn(const rf_recipe *recipe, unsigned port)
{
    for (size_t i = 0; i < recipe->ports_count; i++)
        if (recipe->ports[i].port <= port && port <= recipe->ports[i].last && (recipe->ports[i].to & RF_TO_VPN))
            return true;
    return false;
}

static void read_port(rf_recipe *recipe, const struct rf_reader *at)
{
    static const char *const protocols[] = {"tcp", "udp"};
    RF_READER_KNOWN(at, "protocol", "port", "title", "to");
    struct rf_recipe_port *port = rf_array_add(&recipe->ports, &recipe->ports_count, sizeof(*port));
    port->protocol = rf_strdup(protocols[rf_reader_word(at, "protocol", protocols, RF_COUNT(protocols), 0)]);
    const char *range = rf_reader_string(at, "port", false);
    port->title = rf_strdup(rf_reader_string(at, "title", true));
    port->to = read_to(at, recipe->serves_directory ? RF_TO_MEMBERS : 0);
    if (at->node->kind == RF_NODE_MAP && !rf_node_child(at->node, "protocol"))
        rf_reader_problem(at, NULL, "the key 'protocol' is missing");
    if (!range || !rf_port_range_parse(range, &port->port, &port->last))
        rf_reader_problem(at, "port", "expected a port from 1 to 65535, or an ascending range such as 50000-50127");
    if ((port->to & RF_TO_MEMBERS) && !recipe->serves_directory && recipe->wants_directory != RF_DIRECTORY_REQUIRED)
        rf_reader_problem(
            at, "to",
            "only a domain has members; set 'serves: directory' or 'directory: required', or use guests or vpn here");
    if ((port->to & RF_TO_PEERS) && !json_array_size(recipe->join))
        rf_reader_problem(at, "to", "only a recipe with 'join' has peers");
}

static void read_publish(rf_recipe *recipe, const struct rf_reader *root)
{
    struct rf_reader at = rf_reader_map(root, "publish");
    if (!at.node)
        return;
    RF_READER_KNOWN(&at, "host", "port", "title", "body", "warning", "fixed_in", "dav", "port_of", "body_of");
    recipe->publish.host = rf_strdup(rf_reader_string(&at, "host", true));
    recipe->publish.port = (unsigned)rf_reader_integer(&at, "port", HTTP_PORT, PORT_MAX);
    recipe->publish.title = rf_strdup(rf_reader_string(&at, "title", false));
    recipe->publish.warning = rf_strdup(rf_reader_string(&at, "warning", false));
    recipe->publish.fixed_in = rf_strdup(rf_reader_string(&at, "fixed_in", false));
    if (recipe->publish.fixed_in && !rf_version_is_final(recipe->publish.fixed_in))
        rf_reader_problem(&at, "fixed_in", "expected a version such as 24.0.0");
    recipe->publish.dav = rf_strdup(rf_reader_string(&at, "dav", false));
    recipe->publish.port_of = rf_strdup(rf_reader_string(&at, "port_of", false));
    recipe->publish.body = rf_reader_size(&at, "body");
    recipe->publish.body = recipe->publish.body ? recipe->publish.body : BODY_DEFAULT;
    const struct rf_recipe_setting *host =
        recipe->publish.host ? rf_recipe_setting_named(recipe, recipe->publish.host) : NULL;
    if (recipe->publish.host && (!host || !host->type || strcmp(host->type->name, "host") != 0))
        rf_reader_problem(&at, "host", "there is no setting '%s' of type host", recipe->publish.host);
    if (recipe->publish.dav && recipe->publish.dav[0] != '/')
        rf_reader_problem(&at, "dav", "'%s' must begin with a slash", recipe->publish.dav);
    const struct rf_recipe_setting *port =
        recipe->publish.port_of ? rf_recipe_setting_named(recipe, recipe->publish.port_of) : NULL;
    if (recipe->publish.port_of && (!port || port->min < 1 || port->max > PORT_MAX))
        rf_reader_problem(&at, "port_of", "there is no setting '%s' of type integer within 1 to 65535",
                          recipe->publish.port_of);
    recipe->publish.body_of = rf_strdup(rf_reader_string(&at, "body_of", false));
    if (recipe->publish.body_of && !rf_recipe_setting_named(recipe, recipe->publish.body_of))
        rf_reader_problem(&at, "body_of", "there is no setting '%s'", recipe->publish.body_of);
    if (recipe->publish.port == 0)
        rf_reader_problem(&at, "port", "expected a port from 1 to 65535");
}

static void read_directory(rf_recipe *recipe, const struct rf_reader *root)
{
    static const char *const accounts[] = {"shared", "own"};
    static const char *const wants[] = {"none", "optional", "required"};
    static const char *const serves[] = {"nothing", "directory", "drives", "passwords"};
    recipe->wants_directory =
        (enum rf_recipe_directory)rf_reader_word(root, "directory", wants, RF_COUNT(wants), RF_DIRECTORY_NONE);
    const size_t served = rf_reader_word(root, "serves", serves, RF_COUNT(serves), 0);
    recipe->serves_directory = served == 1;
    recipe->serves_drives = served == 2;
    recipe->serves_passwords = served == 3;
    recipe->drives = rf_reader_boolean(root, "drives", false);
    recipe->early_start = rf_reader_boolean(root, "early_start", false);
    recipe->own_probe_account = rf_reader_word(root, "probe_account", accounts, RF_COUNT(accounts), 0) == 1;
    recipe->zone = rf_strdup(rf_reader_string(root, "zone", false));
    if (recipe->zone && !rf_recipe_setting_named(recipe, recipe->zone))
        rf_reader_problem(root, "zone", "there is no setting '%s'", recipe->zone);
    if (recipe->serves_directory && !recipe->zone)
        rf_reader_problem(
            root, "serves",
            "a domain controller serves DNS for its zone; set 'zone' to the setting that holds the zone name");
    if (recipe->serves_directory && recipe->wants_directory != RF_DIRECTORY_NONE)
        rf_reader_problem(root, "directory", "a domain controller cannot be a member of another domain");
}

static void read_backup(rf_recipe *recipe, const struct rf_reader *root)
{
    struct rf_reader at = rf_reader_map(root, "backup");
    RF_READER_KNOWN(&at, "paths", "quiesce", "thaw");
    recipe->backup.paths = rf_reader_strings(&at, "paths");
    recipe->backup.quiesce = rf_reader_argv(&at, "quiesce");
    recipe->backup.thaw = rf_reader_argv(&at, "thaw");
    for (size_t i = 0; i < json_array_size(recipe->backup.paths); i++) {
        const char *path = json_string_value(json_array_get(recipe->backup.paths, i));
        if (path[0] != '/')
            rf_reader_problem(&at, "paths", "'%s' is not an absolute path", path);
    }
    if (json_array_size(recipe->backup.quiesce) && json_array_size(recipe->backup.thaw) == 0)
        rf_reader_problem(&at, "quiesce", "'quiesce' requires 'thaw' to resume the service");
}

void rf_recipe_read_service(rf_recipe *recipe, const struct rf_reader *root)
{
    struct rf_reader ports = rf_reader_list(root, "ports"), at;
    read_directory(recipe, root);
    recipe->join = rf_reader_argv(root, "join");
    for (size_t i = 0; rf_reader_entry(&ports, i, &at); i++)
        read_port(recipe, &at);
    read_publish(recipe, root);
    recipe->configure = rf_reader_argv(root, "configure");
    recipe->after_restore = rf_reader_argv(root, "after_restore");
    recipe->account = rf_reader_argv(root, "account");
    recipe->mail = rf_reader_argv(root, "mail");
    recipe->import = rf_reader_argv(root, "import");
    read_backup(recipe, root);
}

void rf_recipe_free_service(rf_recipe *recipe)
{
    for (size_t i = 0; i < recipe->ports_count; i++) {
        free(recipe->ports[i].protocol);
        free(recipe->ports[i].title);
    }
    free(recipe->ports);
    free(recipe->publish.host);
    free(recipe->publish.title);
    free(recipe->publish.warning);
    free(recipe->publish.fixed_in);
    free(recipe->publish.dav);
    free(recipe->publish.port_of);
    free(recipe->publish.body_of);
    free(recipe->zone);
    json_decref(recipe->configure);
    json_decref(recipe->after_restore);
    json_decref(recipe->account);
    json_decref(recipe->mail);
    json_decref(recipe->import);
    json_decref(recipe->join);
    json_decref(recipe->backup.paths);
    json_decref(recipe->backup.quiesce);
    json_decref(recipe->backup.thaw);
}

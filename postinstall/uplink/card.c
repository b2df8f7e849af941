/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reading /sys/class/net and /proc/net. */
#include "postinstall/uplink/card.h"

#include "base/core/file.h"
#include "base/core/listing.h"
#include "base/core/memory.h"

#include <string.h>

enum { ROUTES_MAX = 1 << 20, FILE_MAX = 65536 };

/* Its hardware address where it is a card: what has no device behind it (bridges, ports of guests) is none. The caller frees it. */
static char *address_of(const rf_node_model *model, const char *name)
{
    rf_autofree char *device = rf_node_path(model, "/sys/class/net/%s/device", name);
    rf_autofree char *path = rf_node_path(model, "/sys/class/net/%s/address", name);
    rf_autofree char *bonded = rf_node_path(model, "/sys/class/net/%s/bonding_slave/perm_hwaddr", name);
    return name[0] != '.' && rf_exists(device) ? rf_read_line(rf_exists(bonded) ? bonded : path) : NULL;
}

static int by_name(const void *left, const void *right)
{
    return strcmp(((const struct rf_card *)left)->name, ((const struct rf_card *)right)->name);
}

size_t rf_cards(const rf_node_model *model, struct rf_card **ret_cards)
{
    rf_autofree char *path = rf_node_path(model, "/sys/class/net");
    struct rf_card *cards = rf_alloc(sizeof(*cards));
    size_t count = 0;
    for (rf_autolisting entry = rf_list_directory(path); rf_listing_next(&entry);) {
        rf_autofree char *address = address_of(model, entry.name);
        if (!address || strlen(address) >= sizeof(cards->mac) || strlen(entry.name) >= sizeof(cards->name))
            continue;
        struct rf_card *card = rf_array_add(&cards, &count, sizeof(*card));
        strcpy(card->name, entry.name);
        strcpy(card->mac, address);
    }
    qsort(cards, count, sizeof(*cards), by_name);
    *ret_cards = cards;
    return count;
}

char *rf_card_named(const rf_node_model *model, const char *mac)
{
    rf_autofree struct rf_card *cards = NULL;
    size_t count = mac ? rf_cards(model, &cards) : 0;
    for (size_t i = 0; i < count; i++)
        if (*cards[i].mac && strcasestr(mac, cards[i].mac))
            return rf_strdup(cards[i].name);
    return NULL;
}

char *rf_cards_text(const rf_node_model *model)
{
    char *text = NULL;
    rf_autofree struct rf_card *cards = NULL;
    const size_t count = rf_cards(model, &cards);
    for (size_t i = 0; i < count; i++)
        rf_append(&text, "%s%s %s", text ? ", " : "", cards[i].name, cards[i].mac);
    return text ? text : rf_strdup("none");
}

bool rf_card_carrier(const rf_node_model *model, const char *card)
{
    rf_autofree char *path = rf_node_path(model, "/sys/class/net/%s/carrier", card), *line = rf_read_line(path);
    return line && strcmp(line, "1") == 0;
}

bool rf_nic_is_usb(const rf_node_model *model, const char *nic)
{
    rf_autofree char *path = rf_node_path(model, "/sys/class/net/%s/device/subsystem", nic);
    rf_autofree char *real = realpath(path, NULL);
    return real && strcmp(strrchr(real, '/'), "/usb") == 0;
}

char *rf_card_in_file(const rf_node_model *model, const char *file)
{
    static const char key[] = "\nPermanentMACAddress=";
    rf_autofree char *path = rf_node_path(model, "%s", file), *text = NULL;
    if (!rf_exists(path) || rf_read_file(path, FILE_MAX, &text, NULL, NULL) < 0)
        return NULL;
    const char *at = strstr(text, key);
    return at ? rf_format("%.*s", (int)strcspn(at + strlen(key), "\n"), at + strlen(key)) : NULL;
}

/* Columns of /proc/net/route: interface, destination, gateway, flags, …, and of /proc/net/ipv6_route: destination, its prefix, …, the
 * interface last. */
static bool leads_out(char *line, bool six, const char *card)
{
    char *fields[16] = {0}, *rest = NULL;
    size_t count = 0;
    for (char *word = strtok_r(line, " \t", &rest); word && count < RF_COUNT(fields);
         word = strtok_r(NULL, " \t", &rest))
        fields[count++] = word;
    if (count < 4)
        return false;
    const char *interface = six ? fields[count - 1] : fields[0];
    bool all = six ? rf_same(fields[0], "00000000000000000000000000000000") && rf_same(fields[1], "00")
                   : rf_same(fields[1], "00000000") && !rf_same(fields[0], "Iface");
    return all && !rf_same(interface, "lo") && (!card || rf_same(interface, card));
}

static bool any_leads_out(const rf_node_model *model, const char *file, bool six, const char *card)
{
    rf_autofree char *path = rf_node_path(model, "/proc/net/%s", file), *text = NULL;
    char *rest = NULL;
    if (!rf_exists(path) || rf_read_file(path, ROUTES_MAX, &text, NULL, NULL) < 0)
        return false;
    for (char *line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
        if (leads_out(line, six, card))
            return true;
    return false;
}

bool rf_way_out(const rf_node_model *model, const char *card)
{
    return any_leads_out(model, "route", false, card) || any_leads_out(model, "ipv6_route", true, card);
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/document/page.h"

#include "base/core/memory.h"

#include <string.h>

static const char head[] =
    "<head>\n<meta charset=\"utf-8\">\n"
    "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n"
    "<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'\">\n"
    "<style>\n"
    "@page { margin: 18mm }\n"
    "body { font: 10pt/1.45 sans-serif; color: #111; background: #fff; max-width: 180mm; margin: 0 auto }\n"
    "@media screen { body { padding: 2em 1em } }\n"
    "h1 { font-size: 20pt; margin: 0 }\n"
    "h2 { font-size: 13pt; margin: 1.5em 0 .5em; border-bottom: 1.5pt solid #111 }\n"
    "h3 { font-size: 10.5pt; margin: 1.1em 0 .3em }\n"
    "h2, h3 { break-after: avoid }\n"
    "p, ol, ul { margin: .4em 0 }\n"
    "tr, li { break-inside: avoid }\n"
    "table { width: 100%; border-collapse: collapse; margin: .6em 0; font-size: 9pt }\n"
    "th, td { text-align: left; vertical-align: top; padding: .25em .6em .25em 0; border-bottom: .5pt solid #bbb }\n"
    ".properties th { width: 30% }\n"
    "code { font: 8.5pt monospace; display: inline-block; max-width: 100%; overflow-wrap: break-word }\n"
    "aside { border: 1.5pt solid #111; padding: .5em .8em; margin: .6em 0; break-inside: avoid }\n"
    "</style>\n";

static const struct rf_html_field guest_columns[] = {
    {"Guest", "Gast", "{name}"},
    {"Purpose", "Zweck", "{title}"},
    {"Private address", "Interne Adresse", "`{address}`"},
    {"Cores", "Kerne", "{cores}"},
    {"Memory", "RAM", "{memory:size}"},
    {"Disk", "Festplatte", "{disk:size}"},
    {"Backup", "Sicherung", "{backup}"},
    {0},
};
static const struct rf_html_field placement_columns[] = {{"Guest", "Gast", "{name}"},
                                                         {"Node", "Knoten", "{node}"},
                                                         {0}};
static const struct rf_html_field lan_columns[] = {
    {"Guest", "Gast", "{name}"},
    {"LAN address", "LAN-Adresse", "`{lan_address}`"},
    {0},
};
static const struct rf_html_field url_columns[] = {
    {"Application", "Anwendung", "{title}"},
    {"URL", "URL", "`{url}`"},
    {"Required group", "Nötige Gruppe", "{group}"},
    {0},
};
static const struct rf_html_field dns_columns[] = {
    {"Name", "Name", "`{name}`"},
    {"Type", "Typ", "{type}"},
    {"Value", "Wert", "`{value}`"},
    {0},
};
static const struct rf_html_field exposed_columns[] = {
    {"Service", "Dienst", "{service}"},
    {"Guest", "Gast", "{guest}"},
    {"Own address", "Eigene Adresse", "`{addresses}`"},
    {"Ports", "Ports", "{ports}"},
    {"Guest's port", "Port des Gastes", "{to}"},
    {"Only from", "Nur von", "{from}"},
    {0},
};
static const struct rf_html_field link_columns[] = {
    {"Storage link", "Speichernetz", "{name}"},
    {"Address", "Adresse", "`{address}`"},
    {"MAC address", "MAC-Adresse", "`{mac}`"},
    {"VLAN", "VLAN", "{vlan}"},
    {"MTU", "MTU", "{mtu}"},
    {0},
};
static const struct rf_html_field hardware_fields[] = {
    {"Vendor", "Hersteller", "{vendor}"},
    {"Model", "Modell", "{product}"},
    {"Serial number", "Seriennummer", "`{serial}`"},
    {"Firmware", "Firmware", "{firmware}"},
    {"Logical processors", "Logische Prozessoren", "{cores}"},
    {"Memory", "Arbeitsspeicher", "{memory:binary}"},
    {"RAID level", "RAID-Level", "{raid}"},
    {"Guest disks encrypted", "Gastfestplatten verschlüsselt", "{encrypted}"},
    {0},
};
static const struct rf_html_field disk_columns[] = {
    {"Disk", "Festplatte", "{name}"},
    {"Model", "Modell", "{model}"},
    {"Serial number", "Seriennummer", "`{serial}`"},
    {"Size", "Größe", "{size:size}"},
    {"No. in the node", "Nr. im Knoten", "{member}"},
    {0},
};
static const struct rf_html_field pool_columns[] = {
    {"Storage pool", "Speicherpool", "{name}"}, {"Kind", "Art", "{kind}"},
    {"RAID level", "RAID-Level", "{raid}"},     {"Disks", "Festplatten", "{disks}"},
    {"Server", "Server", "{source}"},           {0},
};
static const struct rf_html_field nic_columns[] = {
    {"Network interface", "Netzwerkkarte", "{name}"},
    {"MAC address", "MAC-Adresse", "`{mac}`"},
    {0},
};
static const struct rf_html_field node_fields[] = {
    {"Hostname", "Hostname", "`{hostname}`"},
    {"Node ID", "Knoten-ID", "{id}"},
    {"Cluster", "Cluster", "{cluster}"},
    {"Time zone", "Zeitzone", "{timezone}"},
    {"Administrators", "Administratoren", "{admins}"},
    {"SSH only from", "SSH nur von", "{ssh_from}"},
    {"Web interface", "Weboberfläche", "`{cockpit_url}`"},
    {"Web interface through the VPN", "Weboberfläche über das VPN", "`{cockpit_vpn_url}`"},
    {"Web interface only from", "Weboberfläche nur von", "{cockpit_from}"},
    {0},
};
static const struct rf_html_field key_columns[] = {
    {"SSH host key", "SSH-Hostschlüssel", "{type}"},
    {"Fingerprint", "Fingerabdruck", "`{fingerprint}`"},
    {0},
};

/* The rows that have a text under `key`. */
static json_t *rows_with(const json_t *rows, const char *key)
{
    json_t *found = json_array();
    for (size_t i = 0; i < json_array_size(rows); i++)
        if (rf_json_string(json_array_get(rows, i), key))
            json_array_append(found, json_array_get(rows, i));
    return found;
}

static bool in_cluster(const json_t *facts)
{
    return rf_json_string(json_object_get(facts, "node"), "cluster") != NULL;
}

static void applications(struct rf_html *html, const json_t *facts)
{
    rf_autojson json_t *published = rows_with(json_object_get(facts, "guests"), "url");
    if (!json_array_size(published))
        return;
    rf_html_element(html, "h2", NULL, "Applications", "Anwendungen");
    rf_html_table(html, url_columns, published);
    if (rf_json_is(facts, "tls", "own"))
        rf_html_element(html, "p", NULL,
                        "The certificates come from the server's own CA. Import "
                        "`/etc/richtfest/proxy/devices.pem` from the server as a trusted root certificate on every "
                        "device. It is valid only for the names above.",
                        "Die Zertifikate stammen von der eigenen CA des Servers. Importieren Sie "
                        "`/etc/richtfest/proxy/devices.pem` vom Server auf jedem Gerät als vertrauenswürdiges "
                        "Stammzertifikat. Es gilt nur für die oben genannten Namen.");
}

static void dns(struct rf_html *html, const json_t *facts)
{
    const json_t *records = json_object_get(facts, "dns"), *vpn = json_object_get(facts, "vpn");
    rf_autojson json_t *known = rows_with(records, "value");
    rf_autojson json_t *published = rows_with(json_object_get(facts, "guests"), "url");
    rf_html_element(html, "h2", NULL, "DNS records to set", "Zu setzende DNS-Einträge");
    rf_html_table(html, dns_columns, records);
    if (in_cluster(facts))
        rf_html_element(html, "p", NULL,
                        "The names of the applications and of the VPN must lead to the cluster's leader, also after "
                        "a failover.",
                        "Die Namen der Anwendungen und des VPN müssen zum führenden Knoten des Clusters zeigen, auch "
                        "nach einem Failover.");
    if (json_array_size(known) < json_array_size(records))
        rf_html_element(html, "p", NULL,
                        "A dash means that this server does not know the public IP address. Behind NAT, enter the "
                        "router's address and set up port forwarding.",
                        "Ein Strich bedeutet, dass dieser Server die öffentliche IP-Adresse nicht kennt. Tragen Sie "
                        "hinter NAT die Adresse des Routers ein und richten Sie eine Portweiterleitung ein.");
    if (json_array_size(published))
        rf_html_element(html, "p", NULL, "The applications need TCP ports 80 and 443.",
                        "Die Anwendungen benötigen die TCP-Ports 80 und 443.");
    if (json_is_object(vpn))
        rf_html_element(html, "p", vpn, "The VPN needs UDP port {port}.", "Das VPN benötigt den UDP-Port {port}.");
}

static void exposed(struct rf_html *html, const json_t *facts)
{
    const json_t *rows = json_object_get(facts, "exposed");
    bool mail = false;
    for (size_t i = 0; i < json_array_size(rows); i++)
        mail |= rf_json_contains(json_object_get(json_array_get(rows, i), "ports"), "tcp/25");
    rf_html_element(html, "h2", NULL, "Reachable from the internet", "Aus dem Internet erreichbar");
    rf_html_table(html, exposed_columns, rows);
    rf_html_element(
        html, "p", NULL,
        "A service without an address of its own uses the server's. One without sources is open to "
        "everyone.",
        "Ein Dienst ohne eigene Adresse nutzt die des Servers. Ein Dienst ohne Quellen ist für alle offen.");
    if (rf_json_find(json_object_get(facts, "dns"), "type", "PTR"))
        rf_html_element(html, "p", NULL,
                        "Set the PTR records in the provider's panel. Have the guests' addresses routed to this "
                        "server, and order no virtual MAC address for them.",
                        "Setzen Sie die PTR-Einträge beim Provider. Lassen Sie die Adressen der Gäste zu diesem Server "
                        "routen, und bestellen Sie dafür keine virtuelle MAC-Adresse.");
    if (mail)
        rf_html_element(html, "p", NULL,
                        "A mail server also needs MX and SPF records. Many providers block outgoing port 25 until you "
                        "ask them to open it.",
                        "Ein Mailserver braucht außerdem MX- und SPF-Einträge. Viele Provider sperren den ausgehenden "
                        "Port 25, bis Sie die Freigabe beantragen.");
}

static void guest_notes(struct rf_html *html, const json_t *guest)
{
    if (json_array_size(json_object_get(guest, "workers")))
        rf_html_element(html, "p", guest,
                        "{name} manages a Docker Swarm with the workers {workers}. Each guest has its own volumes and "
                        "is backed up separately.",
                        "{name} verwaltet einen Docker Swarm mit den Workern {workers}. Jeder Gast hat eigene Volumes "
                        "und wird einzeln gesichert.");
    if (rf_json_true(guest, "router"))
        rf_html_element(html, "p", guest, "{name} is a router. While it is off, its LAN has no connection through it.",
                        "{name} ist ein Router. Solange er aus ist, hat sein LAN über ihn keine Verbindung.");
    if (rf_json_true(guest, "own_system"))
        rf_html_element(html, "p", guest,
                        "{name} has its own operating system, whose updates and licences an administrator manages.",
                        "{name} hat ein eigenes Betriebssystem, dessen Updates und Lizenzen ein Administrator "
                        "verwaltet.");
}

static void guests(struct rf_html *html, const json_t *facts)
{
    const json_t *list = json_object_get(facts, "guests");
    rf_html_element(html, "h2", NULL, "Guests (virtual machines)", "Gäste (virtuelle Maschinen)");
    if (!json_array_size(list))
        rf_html_element(html, "p", NULL, "There are no guests.", "Es gibt keine Gäste.");
    rf_html_table(html, guest_columns, list);
    rf_autojson json_t *bridged = rows_with(list, "lan_address");
    rf_html_table(html, lan_columns, bridged);
    if (in_cluster(facts))
        rf_html_table(html, placement_columns, list);
    for (size_t i = 0; i < json_array_size(list); i++)
        guest_notes(html, json_array_get(list, i));
}

static void hardware(struct rf_html *html, const json_t *facts)
{
    rf_html_element(html, "h2", NULL, "Hardware", "Hardware");
    rf_html_properties(html, hardware_fields, facts);
    rf_html_table(html, disk_columns, json_object_get(facts, "disks"));
    rf_html_table(html, pool_columns, json_object_get(facts, "pools"));
    rf_html_table(html, nic_columns, json_object_get(facts, "nics"));
}

static void administration(struct rf_html *html, const json_t *node)
{
    rf_html_element(html, "h2", NULL, "Administration", "Administration");
    rf_html_properties(html, node_fields, node);
    rf_html_table(html, key_columns, json_object_get(node, "ssh_host_keys"));
    rf_html_element(
        html, "p", node,
        "Log in with `ssh ADMIN@{ssh_host}` and your SSH key. `sudo richtfest status` checks the server. "
        "`sudo richtfest secrets show` prints the initial passwords, encrypted to the administrators' keys.",
        "Melden Sie sich mit `ssh ADMIN@{ssh_host}` und Ihrem SSH-Schlüssel an. `sudo richtfest status` "
        "prüft den Server. `sudo richtfest secrets show` gibt die Startpasswörter aus, verschlüsselt für "
        "die Schlüssel der Administratoren.");
    if (rf_json_true(node, "cockpit_tunnel"))
        rf_html_element(html, "p", node,
                        "The web interface needs an SSH tunnel: `ssh -L 9090:localhost:9090 ADMIN@{ssh_host}`.",
                        "Die Weboberfläche benötigt einen SSH-Tunnel: `ssh -L 9090:localhost:9090 ADMIN@{ssh_host}`.");
}

static void title(struct rf_html *html, const char *tag, const json_t *facts)
{
    if (rf_json_true(facts, "preview"))
        rf_html_element(html, tag, facts, "Preview of the server hand-over: {customer}",
                        "Vorschau der Serverübergabe: {customer}");
    else
        rf_html_element(html, tag, facts, "Server hand-over: {customer}", "Serverübergabe: {customer}");
}

static void preview_notice(struct rf_html *html)
{
    rf_html_element(html, "aside", NULL,
                    "Preview from the profile; it does not describe an installed server. The hardware, the SSH host "
                    "keys and automatically assigned public addresses are missing, and private addresses may differ. "
                    "For the final document, run `sudo richtfest handover` on the server.",
                    "Vorschau aus dem Profil; sie beschreibt keinen installierten Server. Die Hardware, die "
                    "SSH-Hostschlüssel und automatisch vergebene öffentliche Adressen fehlen, und interne Adressen "
                    "können abweichen. Das endgültige Dokument erzeugt `sudo richtfest handover` auf dem Server.");
}

void rf_document_begin(struct rf_html *html)
{
    rf_append(&html->text, "<!DOCTYPE html>\n<html lang=\"%s\">\n%s", html->language == RF_GERMAN ? "de" : "en", head);
}

char *rf_document_page(const json_t *facts, enum rf_language language)
{
    struct rf_html html = {.language = language};
    rf_document_begin(&html);
    title(&html, "title", facts);
    rf_html_raw(&html, "</head>\n<body>\n");
    title(&html, "h1", facts);
    if (rf_json_true(facts, "preview"))
        preview_notice(&html);
    rf_html_element(&html, "p", facts,
                    "As of {date}, Richtfest {version}. This document contains no passwords or private keys.",
                    "Stand {date}, Richtfest {version}. Dieses Dokument enthält keine Passwörter oder privaten "
                    "Schlüssel.");
    applications(&html, facts);
    dns(&html, facts);
    exposed(&html, facts);
    rf_document_clients(&html, facts);
    rf_document_office(&html, facts);
    guests(&html, facts);
    hardware(&html, json_object_get(facts, "hardware"));
    rf_html_table(&html, link_columns, json_object_get(facts, "links"));
    administration(&html, json_object_get(facts, "node"));
    rf_document_recovery(&html, facts);
    rf_html_raw(&html, "</body>\n</html>\n");
    return html.text;
}

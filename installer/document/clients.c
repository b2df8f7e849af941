/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The hand-over document's instructions for the customer's devices. */
#include "installer/document/page.h"

static void vpn_steps(struct rf_html *html, const json_t *vpn)
{
    rf_html_element(html, "h3", NULL, "VPN (WireGuard)", "VPN (WireGuard)");
    rf_html_element(html, "p", vpn, "Server: `{endpoint}:{port}`. Devices: {peers}.",
                    "Server: `{endpoint}:{port}`. Geräte: {peers}.");
    rf_html_raw(html, "<ol>\n");
    rf_html_element(html, "li", NULL, "Install WireGuard on the device.", "Installieren Sie WireGuard auf dem Gerät.");
    rf_html_element(html, "li", NULL,
                    "Ask an administrator for the device's configuration. `sudo richtfest vpn show DEVICE` prints "
                    "it, and `--qr` shows it as a QR code for phones.",
                    "Lassen Sie sich von einem Administrator die Konfiguration des Geräts geben. "
                    "`sudo richtfest vpn show GERÄT` gibt sie aus, mit `--qr` als QR-Code für Mobiltelefone.");
    rf_html_element(html, "li", NULL,
                    "Import it and activate the tunnel. Then delete the file, because it contains the device's key.",
                    "Importieren Sie sie und aktivieren Sie den Tunnel. Löschen Sie danach die Datei, denn sie "
                    "enthält den Schlüssel des Geräts.");
    rf_html_raw(html, "</ol>\n");
}

static void login_hint(struct rf_html *html, const char *tag, const json_t *guest)
{
    if (rf_json_string(guest, "group"))
        rf_html_element(html, tag, guest,
                        "Log in with your user name, without the domain, and your domain password. You must be a "
                        "member of the group {group}.",
                        "Melden Sie sich mit Ihrem Benutzernamen ohne Domäne und Ihrem Domänenpasswort an. Sie müssen "
                        "Mitglied der Gruppe {group} sein.");
    else if (rf_json_string(guest, "domain"))
        rf_html_element(html, tag, NULL, "Log in with your user name, without the domain, and your domain password.",
                        "Melden Sie sich mit Ihrem Benutzernamen ohne Domäne und Ihrem Domänenpasswort an.");
    else
        rf_html_element(html, tag, guest, "Log in with your account on {name}.",
                        "Melden Sie sich mit Ihrem Konto auf {name} an.");
}

static void rdp_through_vpn(struct rf_html *html, const json_t *guest, bool has_vpn)
{
    if (has_vpn)
        rf_html_element(html, "li", NULL, "Activate the VPN.", "Aktivieren Sie das VPN.");
    else
        rf_html_element(html, "li", NULL, "Ask an administrator to set up the VPN; no device has access yet.",
                        "Lassen Sie von einem Administrator das VPN einrichten; noch hat kein Gerät Zugang.");
    rf_html_element(html, "li", guest,
                    "Open Remote Desktop Connection (Windows), Windows App (macOS) or Remmina (Linux), and connect "
                    "to `{rdp_host}`.",
                    "Öffnen Sie die Remotedesktopverbindung (Windows), Windows App (macOS) oder Remmina (Linux) und "
                    "verbinden Sie sich mit `{rdp_host}`.");
}

static void rdp_steps(struct rf_html *html, const json_t *guest, bool has_vpn)
{
    rf_html_element(html, "h3", guest, "Remote desktop (RDP): {name}", "Remotedesktop (RDP): {name}");
    rf_html_raw(html, "<ol>\n");
    const bool in_lan = rf_json_string(guest, "rdp_lan") != NULL;
    if (in_lan)
        rf_html_element(
            html, "li", guest,
            "In the office, open Remote Desktop Connection (Windows), Windows App (macOS) or Remmina (Linux), "
            "and connect to `{rdp_lan}`.",
            "Öffnen Sie im Büro die Remotedesktopverbindung (Windows), Windows App (macOS) oder Remmina (Linux) "
            "und verbinden Sie sich mit `{rdp_lan}`.");
    if (in_lan && has_vpn)
        rf_html_element(html, "li", guest, "Elsewhere, activate the VPN and connect to `{rdp_host}`.",
                        "Aktivieren Sie außerhalb das VPN und verbinden Sie sich mit `{rdp_host}`.");
    if (!in_lan)
        rdp_through_vpn(html, guest, has_vpn);
    login_hint(html, "li", guest);
    if (rf_json_string(guest, "application"))
        rf_html_element(html, "li", guest, "The session shows only `{application}`. Close it to log out.",
                        "Die Sitzung zeigt nur `{application}`. Schließen Sie das Programm, um sich abzumelden.");
    rf_html_raw(html, "</ol>\n");
}

static void app_password_hint(struct rf_html *html, const json_t *guest)
{
    rf_html_element(html, "p", guest,
                    "Each of the programs below needs an app password; your usual password is refused there. To create "
                    "one, open `{url}` in a browser.",
                    "Jedes der folgenden Programme benötigt ein App-Passwort; Ihr übliches Passwort wird dort "
                    "abgelehnt. Öffnen Sie dafür `{url}` im Browser.");
    login_hint(html, "p", guest);
    rf_html_element(html, "p", NULL,
                    "Enter the code from your authenticator app, which you set up at the first login. Choose Personal "
                    "settings, Security, Create new app password. Give the program the login name and password that "
                    "appear.",
                    "Geben Sie den Code aus Ihrer Authenticator-App ein, die Sie bei der ersten Anmeldung einrichten. "
                    "Wählen Sie Persönliche Einstellungen, Sicherheit, Neues App-Passwort erstellen. Tragen Sie den "
                    "angezeigten Anmeldenamen und das Passwort im Programm ein.");
}

static void dav_steps(struct rf_html *html, const json_t *guest)
{
    rf_html_element(html, "h3", guest, "Calendars and contacts (CalDAV, CardDAV): {name}",
                    "Kalender und Kontakte (CalDAV, CardDAV): {name}");
    rf_html_element(html, "p", guest, "Server URL: `{dav_url}`", "Server-URL: `{dav_url}`");
    if (rf_json_true(guest, "two_factor"))
        app_password_hint(html, guest);
    else
        login_hint(html, "p", guest);
    rf_html_raw(html, "<ul>\n");
    rf_html_element(html, "li", NULL,
                    "Outlook: install the add-in Outlook CalDav Synchronizer, add a synchronization profile with the "
                    "server URL, and choose an Outlook folder for each calendar. This requires classic Outlook for "
                    "Windows.",
                    "Outlook: Installieren Sie das Add-in Outlook CalDav Synchronizer, legen Sie ein "
                    "Synchronisierungsprofil mit der Server-URL an und wählen Sie für jeden Kalender einen "
                    "Outlook-Ordner. Dafür ist das klassische Outlook für Windows nötig.");
    rf_html_element(html, "li", NULL, "Thunderbird: create a calendar on the network, with the server URL as location.",
                    "Thunderbird: Legen Sie einen Kalender im Netzwerk an, mit der Server-URL als Adresse.");
    rf_html_element(
        html, "li", NULL, "iPhone, iPad and Mac: add a CalDAV account and a CardDAV account with the server URL.",
        "iPhone, iPad und Mac: Fügen Sie einen CalDAV- und einen CardDAV-Account mit der Server-URL hinzu.");
    rf_html_element(html, "li", NULL, "Android: install DAVx5 and log in with the server URL.",
                    "Android: Installieren Sie DAVx5 und melden Sie sich mit der Server-URL an.");
    rf_html_raw(html, "</ul>\n");
}

static void resolver_steps(struct rf_html *html, const json_t *join)
{
    const bool on_lan = rf_json_true(join, "lan");
    if (on_lan && rf_json_string(join, "lan_address"))
        rf_html_element(html, "li", join, "In the server's LAN, make `{lan_address}` the PC's only DNS server.",
                        "Tragen Sie im LAN des Servers `{lan_address}` als einzigen DNS-Server des PCs ein.");
    else if (on_lan)
        rf_html_element(html, "li", join,
                        "In the server's LAN, reserve a DHCP address for {controller} and make it the PC's only DNS "
                        "server.",
                        "Reservieren Sie im LAN des Servers eine DHCP-Adresse für {controller} und tragen Sie sie als "
                        "einzigen DNS-Server des PCs ein.");
    if (rf_json_string(join, "next_hop"))
        rf_html_element(
            html, "li", join,
            "For the web applications, the LAN's router needs a static route to `{proxy}/32` via `{next_hop}`.",
            "Für die Webanwendungen braucht der Router des LAN eine statische Route zu `{proxy}/32` über "
            "`{next_hop}`.");
    else if (rf_json_string(join, "proxy"))
        rf_html_element(html, "li", join,
                        "For the web applications, the LAN's router needs a static route to `{proxy}/32` via the "
                        "address of the server's uplink.",
                        "Für die Webanwendungen braucht der Router des LAN eine statische Route zu `{proxy}/32` über "
                        "die Uplink-Adresse des Servers.");
    if (rf_json_string(join, "sites"))
        rf_html_element(html, "li", join, "In {sites}, the router must forward the DNS zone `{domain}` to `{address}`.",
                        "In {sites} muss der Router die DNS-Zone `{domain}` an `{address}` weiterleiten.");
}

static void join_steps(struct rf_html *html, const json_t *join)
{
    rf_html_element(html, "h3", join, "Join a Windows PC to the domain {domain}",
                    "Windows-PC in die Domäne {domain} aufnehmen");
    rf_html_raw(html, "<ol>\n");
    resolver_steps(html, join);
    rf_html_element(html, "li", join,
                    "Open PowerShell as an administrator and run `Add-Computer -DomainName {domain} -Credential "
                    "Administrator@{domain} -Restart`. Windows Home cannot join a domain.",
                    "Öffnen Sie PowerShell als Administrator und führen Sie `Add-Computer -DomainName {domain} "
                    "-Credential Administrator@{domain} -Restart` aus. Windows Home kann keiner Domäne beitreten.");
    rf_html_element(html, "li", join, "After the restart, log in as `USER@{domain}`.",
                    "Melden Sie sich nach dem Neustart als `BENUTZER@{domain}` an.");
    rf_html_raw(html, "</ol>\n");
}

void rf_document_clients(struct rf_html *html, const json_t *facts)
{
    const json_t *vpn = json_object_get(facts, "vpn"), *guests = json_object_get(facts, "guests");
    struct rf_html steps = {.language = html->language};
    const json_t *domains = json_object_get(json_object_get(facts, "office"), "domains");
    for (size_t i = 0; i < json_array_size(domains); i++) {
        const json_t *join = json_object_get(json_array_get(domains, i), "join");
        if (json_is_object(join))
            join_steps(&steps, join);
    }
    if (json_is_object(vpn))
        vpn_steps(&steps, vpn);
    for (size_t i = 0; i < json_array_size(guests); i++) {
        const json_t *guest = json_array_get(guests, i);
        if (rf_json_string(guest, "rdp_host"))
            rdp_steps(&steps, guest, json_is_object(vpn));
        if (rf_json_string(guest, "dav_url"))
            dav_steps(&steps, guest);
    }
    if (!steps.text)
        return;
    rf_html_element(html, "h2", NULL, "Set up your devices", "Geräte einrichten");
    rf_html_raw(html, steps.text);
    free(steps.text);
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/json.h"
#include "installer/document/page.h"

#include <string.h>

static void user_steps(struct rf_html *html)
{
    rf_html_element(html, "li", NULL,
                    "A new employee or a forgotten password: an administrator uses the tab Users in Cockpit, or "
                    "`sudo richtfest user add` and `sudo richtfest user reset`.",
                    "Neue Mitarbeitende oder ein vergessenes Passwort: Ein Administrator verwendet in Cockpit den "
                    "Reiter Benutzer oder `sudo richtfest user add` und `sudo richtfest user reset`.");
    rf_html_element(html, "li", NULL,
                    "An employee leaves: `sudo richtfest user disable NAME` ends logins, sessions and public links. "
                    "The data is kept.",
                    "Jemand verlässt die Firma: `sudo richtfest user disable NAME` sperrt Anmeldungen, Sitzungen und "
                    "öffentliche Links. Die Daten bleiben erhalten.");
}

static void drive_steps(struct rf_html *html, const json_t *domain)
{
    const json_t *drives = json_object_get(domain, "drives");
    size_t index;
    json_t *drive;
    json_array_foreach(drives, index, drive)
    {
        if (rf_json_true(drive, "personal"))
            rf_html_element(html, "li", drive, "Your private folder is in `\\\\{server}\\{share}`.",
                            "Ihr persönlicher Ordner liegt in `\\\\{server}\\{share}`.");
        else
            rf_html_element(html, "li", drive, "Network drive: `\\\\{server}\\{share}`",
                            "Netzlaufwerk: `\\\\{server}\\{share}`");
    }
    const char *route = json_array_size(drives) ? rf_json_string(domain, "drives_through") : "";
    if (strcmp(route, "vpn") == 0)
        rf_html_element(html, "li", NULL, "PCs reach these drives through the VPN.",
                        "PCs erreichen diese Laufwerke über das VPN.");
    if (strcmp(route, "none") == 0)
        rf_html_element(html, "li", NULL, "No PC can reach these drives directly.",
                        "Kein PC erreicht diese Laufwerke direkt.");
    if (json_array_size(drives) && rf_json_true(domain, "desktop"))
        rf_html_element(html, "li", NULL, "On a remote desktop, your drives are in the folder `Drives`.",
                        "Auf dem Remotedesktop liegen Ihre Laufwerke im Ordner `Drives`.");
    if (json_array_size(drives) && rf_json_true(domain, "recycle_bin"))
        rf_html_element(html, "li", NULL, "Look for a deleted file in the drive's folder `Recycle Bin`.",
                        "Suchen Sie eine gelöschte Datei im Ordner `Recycle Bin` des Laufwerks.");
}

static void domain_steps(struct rf_html *html, const json_t *domain)
{
    if (rf_json_string(domain, "server"))
        rf_html_element(html, "li", domain,
                        "The users of `{name}` are managed on `{server}`. When an employee leaves, also run `sudo "
                        "richtfest user disable NAME` to end sessions and public links.",
                        "Die Benutzer von `{name}` werden auf `{server}` verwaltet. Verlässt jemand die Firma, sperrt "
                        "zusätzlich `sudo richtfest user disable NAME` Sitzungen und öffentliche Links.");
    if (rf_json_string(domain, "portal"))
        rf_html_element(
            html, "li", domain,
            "Change your password at `https://{portal}`. Do that first whenever an administrator gives you a new one.",
            "Ändern Sie Ihr Passwort unter `https://{portal}`. Tun Sie das zuerst, wenn Sie von einem Administrator "
            "ein neues erhalten.");
    drive_steps(html, domain);
}

void rf_document_office(struct rf_html *html, const json_t *facts)
{
    const json_t *office = json_object_get(facts, "office");
    const bool users = rf_json_true(office, "users"), vpn = json_is_object(json_object_get(facts, "vpn"));
    const json_t *domains = json_object_get(office, "domains");
    rf_html_element(html, "h2", NULL, "Daily tasks", "Aufgaben im Alltag");
    rf_html_raw(html, "<ul>\n");
    for (size_t i = 0; i < json_array_size(domains); i++)
        domain_steps(html, json_array_get(domains, i));
    if (users)
        user_steps(html);
    if (vpn)
        rf_html_element(html, "li", NULL,
                        "A device is lost: tell an administrator at once, who runs `sudo richtfest vpn revoke DEVICE`.",
                        "Ein Gerät geht verloren: Verständigen Sie sofort einen Administrator, der "
                        "`sudo richtfest vpn revoke GERÄT` ausführt.");
    if (rf_json_string(office, "sites"))
        rf_html_element(html, "li", office, "Devices in {sites} need no VPN of their own: the router connects them.",
                        "Geräte in {sites} brauchen kein eigenes VPN: Der Router verbindet sie.");
    if (rf_json_string(office, "mail_server"))
        rf_html_element(html, "li", office,
                        "The applications send mail as `{mail_from}` through `{mail_server}`. If that account's "
                        "password changes, an administrator must run `sudo richtfest mail login`.",
                        "Die Anwendungen senden E-Mails als `{mail_from}` über `{mail_server}`. Ändert sich das "
                        "Passwort dieses Kontos, muss ein Administrator `sudo richtfest mail login` ausführen.");
    rf_html_element(
        html, "li", NULL,
        "An administrator leaves: remove the name from the profile, then run `sudo richtfest admin revoke NAME`.",
        "Ein Administrator scheidet aus: Entfernen Sie den Namen aus dem Profil und führen Sie dann `sudo richtfest "
        "admin revoke NAME` aus.");
    rf_html_raw(html, "</ul>\n");
}

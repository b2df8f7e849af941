/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/json.h"
#include "installer/document/page.h"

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

void rf_document_office(struct rf_html *html, const json_t *facts)
{
    const json_t *office = json_object_get(facts, "office");
    const bool users = json_is_true(json_object_get(office, "users")),
               vpn = json_is_object(json_object_get(facts, "vpn"));
    if (!users && !vpn && !rf_json_string(office, "mail_server"))
        return;
    rf_html_element(html, "h2", NULL, "Daily tasks", "Aufgaben im Alltag");
    rf_html_raw(html, "<ul>\n");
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
    rf_html_raw(html, "</ul>\n");
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The hand-over document's sections on backup and recovery. They abridge docs/how-to/restore.md and its neighbours. */
#include "installer/document/page.h"

#include <string.h>

static void backup_copy(struct rf_html *html, const json_t *backup)
{
    const json_t *keep = json_object_get(backup, "copy_keep");
    if (!json_object_get(backup, "copy"))
        return;
    rf_html_element(html, "p", backup, "Every backup is copied to `{copy}`.",
                    "Jede Sicherung wird nach `{copy}` kopiert.");
    if (json_is_object(keep))
        rf_html_element(html, "p", keep,
                        "Copies kept: {daily} daily, {weekly} weekly, {monthly} monthly, {yearly} yearly.",
                        "Aufbewahrte Kopien: {daily} tägliche, {weekly} wöchentliche, {monthly} monatliche, "
                        "{yearly} jährliche.");
    else
        rf_html_element(html, "p", NULL, "That server decides how long the copies are kept.",
                        "Die Aufbewahrungsdauer der Kopien legt der dortige Server fest.");
}

static void backup_retention(struct rf_html *html, const json_t *keep)
{
    rf_html_element(html, "p", keep,
                    "Backups kept: {daily} daily, {weekly} weekly, {monthly} monthly, {yearly} yearly.",
                    "Aufbewahrte Sicherungen: {daily} tägliche, {weekly} wöchentliche, {monthly} monatliche, "
                    "{yearly} jährliche.");
}

static void guest_schedules(struct rf_html *html, const json_t *guests)
{
    for (size_t i = 0; i < json_array_size(guests); i++) {
        const json_t *guest = json_array_get(guests, i), *keep = json_object_get(guest, "keep");
        rf_html_element(html, "p", guest, "`{name}` has its own schedule: at {at}, and then every {every_hours} h.",
                        "`{name}` hat einen eigenen Zeitplan: um {at} Uhr, danach alle {every_hours} Std.");
        if (json_is_object(keep))
            backup_retention(html, keep);
    }
}

static void backup_schedule(struct rf_html *html, const json_t *backup)
{
    const json_t *keep = json_object_get(backup, "keep");
    rf_html_element(html, "p", backup, "An encrypted backup is written to `{repository}` every day at {at}.",
                    "Täglich um {at} Uhr wird verschlüsselt nach `{repository}` gesichert.");
    if (rf_json_integer(backup, "every_hours", 24) < 24)
        rf_html_element(html, "p", backup, "Hours between further backups: {every_hours}.",
                        "Stunden zwischen weiteren Sicherungen: {every_hours}.");
    if (json_is_object(keep))
        backup_retention(html, keep);
    else
        rf_html_element(html, "p", NULL, "The backup server decides how long backups are kept.",
                        "Die Aufbewahrungsdauer legt der Sicherungsserver fest.");
    backup_copy(html, backup);
    guest_schedules(html, json_object_get(backup, "guests"));
    if (rf_json_integer(backup, "test_days", 0))
        rf_html_element(html, "p", backup, "Days between automatic restore tests: {test_days}.",
                        "Tage zwischen automatischen Wiederherstellungstests: {test_days}.");
    else
        rf_html_element(html, "p", NULL, "Restores are not tested automatically.",
                        "Die Wiederherstellung wird nicht automatisch getestet.");
    rf_html_element(html, "p", NULL, "`sudo richtfest backup list` shows which backups exist.",
                    "`sudo richtfest backup list` zeigt die vorhandenen Sicherungen.");
}

static void backup_section(struct rf_html *html, const json_t *backup, const json_t *node)
{
    rf_html_element(html, "h2", NULL, "Backup", "Datensicherung");
    if (json_is_object(backup))
        backup_schedule(html, backup);
    else
        rf_html_element(html, "aside", NULL,
                        "No automatic backup is configured. RAID and snapshots do not survive the loss of the server. "
                        "Export each guest with `sudo richtfest guest export GUEST DIR` and copy the files elsewhere.",
                        "Es ist keine automatische Sicherung eingerichtet. RAID und Snapshots überstehen den Verlust "
                        "des Servers nicht. Exportieren Sie jeden Gast mit `sudo richtfest guest export GAST ORDNER` "
                        "und kopieren Sie die Dateien an einen anderen Ort.");
    rf_html_element(html, "aside", node,
                    "To recover from the loss of the server, keep three things elsewhere: the profile "
                    "(`/var/lib/richtfest/profile.yaml`), an administrator's private SSH key, and the output of "
                    "`ssh ADMIN@{ssh_host} sudo richtfest state export >{id}.state.age`.",
                    "Bewahren Sie für den Verlust des Servers drei Dinge an einem anderen Ort auf: das Profil "
                    "(`/var/lib/richtfest/profile.yaml`), den privaten SSH-Schlüssel eines Administrators und die "
                    "Ausgabe von `ssh ADMIN@{ssh_host} sudo richtfest state export >{id}.state.age`.");
}

static void restore_steps(struct rf_html *html)
{
    rf_html_element(html, "h3", NULL, "A file is lost", "Eine Datei fehlt");
    rf_html_element(html, "p", NULL, "`sudo richtfest backup files GUEST PATH --at YYYY-MM-DD --output FILE`",
                    "`sudo richtfest backup files GAST PFAD --at JJJJ-MM-TT --output DATEI`");
    rf_html_element(html, "h3", NULL, "A guest is damaged", "Ein Gast ist beschädigt");
    rf_html_raw(html, "<ol>\n");
    rf_html_element(html, "li", NULL, "`sudo richtfest guest shutdown GUEST`", "`sudo richtfest guest shutdown GAST`");
    rf_html_element(html, "li", NULL, "`sudo richtfest backup restore GUEST --at YYYY-MM-DD`",
                    "`sudo richtfest backup restore GAST --at JJJJ-MM-TT`");
    rf_html_element(html, "li", NULL, "`sudo richtfest apply --node`", "`sudo richtfest apply --node`");
    rf_html_raw(html, "</ol>\n");
}

static void disk_steps(struct rf_html *html)
{
    rf_html_element(html, "h3", NULL, "A disk has failed", "Eine Festplatte ist ausgefallen");
    rf_html_raw(html, "<ol>\n");
    rf_html_element(html, "li", NULL,
                    "Find its serial number with `sudo richtfest status`, and check the label before pulling it.",
                    "Ermitteln Sie ihre Seriennummer mit `sudo richtfest status` und prüfen Sie vor dem Ausbau das "
                    "Etikett.");
    rf_html_element(html, "li", NULL,
                    "Replace it with a blank disk that is at least as large, and run `sudo richtfest apply --node`.",
                    "Ersetzen Sie sie durch eine leere, mindestens gleich große Festplatte und führen Sie "
                    "`sudo richtfest apply --node` aus.");
    rf_html_element(html, "li", NULL,
                    "Leave the other disks in place until `sudo richtfest status` shows that the rebuild has finished.",
                    "Lassen Sie die anderen Festplatten eingebaut, bis `sudo richtfest status` das Ende des Rebuilds "
                    "zeigt.");
    rf_html_raw(html, "</ol>\n");
}

static void unlock_steps(struct rf_html *html, const json_t *node)
{
    rf_html_element(html, "h3", NULL, "The disks stay locked after a reboot",
                    "Die Festplatten bleiben nach einem Neustart gesperrt");
    rf_html_element(html, "p", node,
                    "Run `ssh -t ADMIN@{ssh_host} sudo richtfest unlock` and enter the recovery key. Fetch that key "
                    "in advance with `sudo richtfest secrets show storage/data` and keep it elsewhere.",
                    "Führen Sie `ssh -t ADMIN@{ssh_host} sudo richtfest unlock` aus und geben Sie den "
                    "Wiederherstellungsschlüssel ein. Rufen Sie ihn vorab mit `sudo richtfest secrets show "
                    "storage/data` ab und bewahren Sie ihn an einem anderen Ort auf.");
}

static void disaster_steps(struct rf_html *html, const json_t *node, bool has_backup)
{
    rf_html_element(html, "h3", NULL, "The server is lost", "Der Server ist verloren");
    if (rf_json_string(node, "cluster"))
        rf_html_element(
            html, "p", NULL,
            "If another node of the cluster still runs, follow the manual's page \"Run a cluster\" instead.",
            "Läuft noch ein anderer Knoten des Clusters, folgen Sie stattdessen der Handbuchseite "
            "„Run a cluster“.");
    rf_html_raw(html, "<ol>\n");
    rf_html_element(html, "li", NULL, "Make sure that the old server stays off.",
                    "Stellen Sie sicher, dass der alte Server ausgeschaltet bleibt.");
    rf_html_element(
        html, "li", node,
        "Re-encrypt the export to a single-use key: `age-keygen -o once.key`, then "
        "`age -d -i ~/.ssh/id_ed25519 {id}.state.age | age -r \"$(age-keygen -y once.key)\" >restore.age`.",
        "Verschlüsseln Sie den Export für einen Einmalschlüssel: `age-keygen -o once.key`, dann "
        "`age -d -i ~/.ssh/id_ed25519 {id}.state.age | age -r \"$(age-keygen -y once.key)\" >restore.age`.");
    rf_html_element(html, "li", NULL,
                    "Put `restore.age` on a web server. In the profile, set `node.restore.url` and "
                    "`node.restore.sha256`, and adapt the network settings to the new server.",
                    "Legen Sie `restore.age` auf einen Webserver. Setzen Sie im Profil `node.restore.url` und "
                    "`node.restore.sha256` und passen Sie die Netzwerkeinstellungen an den neuen Server an.");
    if (!has_backup)
        rf_html_element(html, "li", NULL,
                        "Install with `guests: []`. Afterwards, import each guest's export as the manual's page "
                        "\"Replace hardware\" describes.",
                        "Installieren Sie mit `guests: []`. Importieren Sie danach den Export jedes Gasts, wie es die "
                        "Handbuchseite „Replace hardware“ beschreibt.");
    rf_html_element(html, "li", NULL,
                    "Run `richtfest image customize --profile PROFILE --state-key once.key --output new.iso "
                    "richtfest.iso`, and boot the new server from `new.iso`.",
                    "Führen Sie `richtfest image customize --profile PROFIL --state-key once.key --output new.iso "
                    "richtfest.iso` aus und starten Sie den neuen Server von `new.iso`.");
    if (has_backup)
        rf_html_element(html, "li", NULL,
                        "The server restores the guests from the backup repository, which must be neither a local "
                        "path nor behind its VPN.",
                        "Der Server stellt die Gäste aus dem Sicherungsziel wieder her, das weder ein lokaler Pfad "
                        "sein noch hinter seinem VPN liegen darf.");
    rf_html_element(html, "li", NULL,
                    "Update the DNS records, check `sudo richtfest status`, and delete `new.iso`, `once.key` and "
                    "`restore.age`.",
                    "Aktualisieren Sie die DNS-Einträge, prüfen Sie `sudo richtfest status` und löschen Sie `new.iso`, "
                    "`once.key` und `restore.age`.");
    rf_html_raw(html, "</ol>\n");
}

void rf_document_recovery(struct rf_html *html, const json_t *facts)
{
    const json_t *backup = json_object_get(facts, "backup"), *node = json_object_get(facts, "node");
    const json_t *hardware = json_object_get(facts, "hardware");
    backup_section(html, backup, node);
    rf_html_element(html, "h2", NULL, "Recovery", "Wiederherstellung");
    if (json_is_object(backup))
        restore_steps(html);
    if (!rf_json_is(hardware, "raid", "single"))
        disk_steps(html);
    if (rf_json_true(hardware, "encrypted"))
        unlock_steps(html, node);
    disaster_steps(html, node, json_is_object(backup));
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/fleet/view.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "installer/document/page.h"
#include "installer/fleet/status.h"

#include <string.h>

enum { HOUR = 3600, DAY = 24 * HOUR };

static const struct {
    const char *key, *heading, *english, *german;
} columns[] = {{"node", "NODE", "Node", "Server"},
               {"state", "HEALTH", "Health", "Zustand"},
               {"release", "RELEASE", "Release", "Version"},
               {"backup", "BACKUP", "Backup age", "Letzte Sicherung"},
               {"test", "TESTED", "Restore test age", "Letzter Test"},
               {"updates", "UPDATES", "Pending updates", "Offene Updates"},
               {"free", "FREE", "Free space", "Frei"},
               {"drift", "DRIFT", "Drift", "Profil weicht ab"},
               {"problem", "PROBLEM", "First problem", "Erstes Problem"}};

static const char *const german[][2] = {
    {"failed", "unbekannt"},   {"unhealthy", "gestört"},       {"warning", "Warnung"}, {"healthy", "in Ordnung"},
    {"never", "nie"},          {"none", "nicht eingerichtet"}, {"yes", "ja"},          {"no", "nein"},
    {", reboot", ", Neustart"}};

static const char *word(const char *english, enum rf_language language)
{
    for (size_t i = 0; language == RF_GERMAN && i < RF_COUNT(german); i++)
        if (strcmp(german[i][0], english) == 0)
            return german[i][1];
    return english;
}

static json_t *age_of(const json_t *when, enum rf_language language)
{
    const json_int_t age = time(NULL) - json_integer_value(when);
    if (!json_integer_value(when))
        return json_string(word(json_is_integer(when) ? "never" : "none", language));
    if (language == RF_GERMAN)
        return age < 2 * DAY ? json_sprintf("vor %lld Std.", age / HOUR) : json_sprintf("vor %lld Tagen", age / DAY);
    return age < 2 * DAY ? json_sprintf("%lld h", age / HOUR) : json_sprintf("%lld d", age / DAY);
}

static json_t *problem_of(const json_t *row)
{
    const size_t count = json_array_size(json_object_get(row, "problems"));
    return count > 1 ? json_sprintf("%s (+%zu)", rf_fleet_row_problem(row), count - 1)
                     : json_string(rf_fleet_row_problem(row) ?: "");
}

/* "3+2, reboot, QEMU: dc1 crm": of the node and its guests, and who runs a replaced QEMU. */
static json_t *updates_of(const json_t *row, enum rf_language language)
{
    const json_t *pending = json_object_get(row, "updates_pending"),
                 *outdated = json_object_get(row, "outdated_guests");
    rf_autofree char *text = json_is_integer(pending) ? rf_format("%lld", json_integer_value(pending)) : rf_strdup("?");
    if (rf_json_integer(row, "guest_updates_pending", 0))
        rf_append(&text, "+%lld", rf_json_integer(row, "guest_updates_pending", 0));
    if (rf_json_true(row, "reboot_required"))
        rf_append(&text, "%s", word(", reboot", language));
    for (size_t i = 0; i < json_array_size(outdated); i++)
        rf_append(&text, "%s %s", i ? "" : ", QEMU:", json_string_value(json_array_get(outdated, i)) ?: "?");
    return json_string(text);
}

/* The text of each column. What is unknown is left out. */
static json_t *cells_of(const json_t *row, enum rf_language language)
{
    const json_t *drift = json_object_get(row, "drift"), *space = json_object_get(row, "free");
    rf_autofree char *free_text = json_is_integer(space) ? rf_size_text((uint64_t)json_integer_value(space)) : NULL;
    if (language == RF_GERMAN && free_text && strchr(free_text, '.'))
        *strchr(free_text, '.') = ',';
    json_t *cells = json_pack("{s:s,s:s,s:o}", "node", rf_json_string(row, "node"), "state",
                              word(rf_json_string(row, "state"), language), "problem", problem_of(row));
    if (rf_fleet_row_is(row, "failed") || !rf_json_string(row, "host"))
        return cells;
    json_object_update_new(
        cells, json_pack("{s:s*,s:o,s:o,s:o,s:s*,s:s*}", "release", rf_json_string(row, "release"), "backup",
                         age_of(json_object_get(row, "backup"), language), "test",
                         age_of(json_object_get(row, "restore_test"), language), "updates", updates_of(row, language),
                         "free", free_text, "drift",
                         json_is_array(drift) ? word(json_array_size(drift) ? "yes" : "no", language) : NULL));
    return cells;
}

static const char *cell(const json_t *cells, size_t column)
{
    return cells ? rf_json_string(cells, columns[column].key) ?: "?" : columns[column].heading;
}

static json_t *totals_of(const json_t *rows)
{
    rf_autofree char *date = rf_date_text(time(NULL));
    json_t *totals =
        json_pack("{s:s,s:i,s:i,s:i,s:i}", "date", date, "failed", 0, "unhealthy", 0, "warning", 0, "healthy", 0);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *count = json_object_get(totals, rf_json_string(json_array_get(rows, i), "state"));
        json_integer_set(count, json_integer_value(count) + 1);
    }
    return totals;
}

char *rf_fleet_text(const json_t *rows)
{
    rf_autojson json_t *table = json_array(), *totals = totals_of(rows);
    size_t widths[RF_COUNT(columns)] = {0};
    char *text = NULL;
    size_t length = 0;
    for (size_t i = 0; i < json_array_size(rows); i++)
        json_array_append_new(table, cells_of(json_array_get(rows, i), RF_ENGLISH));
    for (size_t i = 0; i <= json_array_size(table); i++) /* the one past the end gives the headings */
        for (size_t k = 0; k + 1 < RF_COUNT(columns); k++)
            if (strlen(cell(json_array_get(table, i), k)) > widths[k])
                widths[k] = strlen(cell(json_array_get(table, i), k));
    for (size_t i = 0; i <= json_array_size(table); i++) {
        rf_autofree char *line = NULL;
        for (size_t k = 0; k < RF_COUNT(columns); k++)
            rf_append(&line, "%s%-*s", k ? "  " : "", (int)widths[k], cell(i ? json_array_get(table, i - 1) : NULL, k));
        rf_append_at(&text, &length, "%s\n", line);
    }
    rf_append(&text, "\n%lld failed, %lld unhealthy, %lld with warnings, %lld healthy\n",
              rf_json_integer(totals, "failed", 0), rf_json_integer(totals, "unhealthy", 0),
              rf_json_integer(totals, "warning", 0), rf_json_integer(totals, "healthy", 0));
    return text;
}

static const char style[] = "<style>\n"
                            "@page { size: landscape }\n"
                            "body { max-width: 280mm }\n"
                            "td:not(:last-child) { white-space: nowrap; padding-right: 1.2em }\n"
                            ".nodes td:nth-child(2) { font-weight: bold; color: #b1180b }\n"
                            ".nodes .warning td:nth-child(2) { color: #8a5a00 }\n"
                            ".nodes .healthy td:nth-child(2) { color: #1e6f2c }\n"
                            "</style>\n";

static void link_cell(struct rf_html *html, const json_t *row)
{
    const bool ipv6 = strchr(rf_json_string(row, "host"), ':');
    rf_html_raw(html, "<td><a href=\"https://");
    rf_html_text(html, row, ipv6 ? "[{host}]" : "{host}");
    rf_html_raw(html, ":9090/richtfest\" rel=\"noreferrer\">");
    rf_html_text(html, row, "{node}");
    rf_html_raw(html, "</a></td>\n");
}

static void problems_cell(struct rf_html *html, const json_t *summary, const json_t *problems)
{
    rf_html_raw(html, "<td><details>");
    rf_html_element(html, "summary", summary, "{text}", "{text}");
    for (size_t i = 1; i < json_array_size(problems); i++)
        rf_html_element(html, "p", json_array_get(problems, i), "{message}", "{message}");
    rf_html_raw(html, "</details></td>\n");
}

static void overview_row(struct rf_html *html, const json_t *row, bool link)
{
    rf_autojson json_t *cells = cells_of(row, html->language);
    const json_t *problems = json_object_get(row, "problems");
    rf_append_at(&html->text, &html->length, "<tr class=\"%s\">\n", rf_json_string(row, "state"));
    for (size_t k = 0; k < RF_COUNT(columns); k++) {
        rf_autojson json_t *value = json_pack("{s:s}", "text", cell(cells, k));
        if (k == 0 && link && rf_json_string(row, "host"))
            link_cell(html, row);
        else if (k + 1 == RF_COUNT(columns) && json_array_size(problems) > 1)
            problems_cell(html, value, problems);
        else
            rf_html_element(html, "td", value, "{text}", "{text}");
    }
    rf_html_raw(html, "</tr>\n");
}

static void overview(struct rf_html *html, const json_t *rows, bool links)
{
    rf_html_raw(html, "<table class=\"nodes\">\n<thead><tr>\n");
    for (size_t k = 0; k < RF_COUNT(columns); k++)
        rf_html_element(html, "th", NULL, columns[k].english, columns[k].german);
    rf_html_raw(html, "</tr></thead>\n");
    for (size_t i = 0; i < json_array_size(rows); i++)
        overview_row(html, json_array_get(rows, i), links);
    rf_html_raw(html, "</table>\n");
}

static void month_section(struct rf_html *html, const json_t *month)
{
    static const struct rf_html_field counts[] = {
        {"Guest backups", "Sicherungen von Gästen", "{backups}"},
        {"Failed backups", "Fehlgeschlagene Sicherungen", "{backups_failed}"},
        {"Restore tests passed", "Bestandene Wiederherstellungstests", "{tests}"},
        {"Restore tests failed", "Fehlgeschlagene Wiederherstellungstests", "{tests_failed}"},
        {"Security update runs", "Läufe für Sicherheitsupdates", "{updates}"},
        {"Further incidents, not listed", "Weitere, nicht aufgeführte Störungen", "{incidents_omitted}"},
        {"Counted only since", "Gezählt erst ab", "{since}"},
        {"Not available", "Nicht verfügbar", "{error}"},
        {0}};
    static const struct rf_html_field incidents[] = {
        {"Day", "Tag", "{time}"}, {"Failed task", "Fehlgeschlagene Aufgabe", "{title}"}, {0}};
    rf_html_element(html, "h3", NULL, "In this month", "In diesem Monat");
    rf_html_properties(html, counts, month);
    rf_html_table(html, incidents, json_object_get(month, "incidents"));
}

static void node_section(struct rf_html *html, const json_t *row)
{
    static const struct rf_html_field facts[] = {{"Host", "Hostname", "`{host}`"},
                                                 {"Space for guests", "Platz für Gäste", "{size:size}"},
                                                 {"Differs from the profile in", "Weicht vom Profil ab in", "{drift}"},
                                                 {0}};
    static const struct rf_html_field guests[] = {
        {"Guest", "Gast", "{name}"}, {"Recipe", "Rezept", "{recipe}"}, {"Healthy", "In Ordnung", "{healthy}"}, {0}};
    static const struct rf_html_field admins[] = {
        {"Admin", "Administrator", "{name}"}, {"SSH key", "SSH-Schlüssel", "`{key}`"}, {0}};
    static const struct rf_html_field problems[] = {{"Open problems", "Offene Probleme", "{message}"}, {0}};
    rf_html_element(html, "h2", row, "{node}", "{node}");
    rf_html_properties(html, facts, row);
    rf_html_table(html, problems, json_object_get(row, "problems"));
    rf_html_table(html, guests, json_object_get(row, "guests"));
    rf_html_table(html, admins, json_object_get(row, "admins"));
    if (json_object_get(row, "month"))
        month_section(html, json_object_get(row, "month"));
}

int rf_fleet_month_order(const char *month)
{
    const time_t now = time(NULL);
    char current[sizeof("2030-01")];
    strftime(current, sizeof(current), "%Y-%m", gmtime(&now));
    return strcmp(month, current);
}

static void key_check_summary(struct rf_html *html, json_t *totals, const json_t *check)
{
    json_object_update(totals, (json_t *)check);
    rf_html_element(html, "p", totals, "As of {date}: {keys} may work on {exposed} of {asked} nodes.",
                    "Stand {date}: {keys} kann auf {exposed} von {asked} Servern gelten.");
    if (json_object_get(check, "left_out"))
        rf_html_element(html, "p", totals, "Not checked:{left_out}", "Nicht geprüft:{left_out}");
}

char *rf_fleet_html(const json_t *rows, const struct rf_fleet_page *page)
{
    static const struct rf_html_field exposure[] = {
        {"Node", "Server", "{node}"}, {"Why the key may work", "Warum der Schlüssel gelten kann", "{exposure}"}, {0}};
    struct rf_html html = {.language = page->language};
    rf_autojson json_t *totals = totals_of(rows);
    const char *title = page->month ? "Monthly report {month}" : page->report ? "Status report" : "Fleet status";
    const char *translated = page->month ? "Monatsbericht {month}" : "Statusbericht";
    json_object_set_new(totals, "month", json_string(page->month));
    rf_document_begin(&html);
    rf_html_raw(&html, style);
    rf_html_element(&html, "title", totals, title, translated);
    rf_html_raw(&html, "</head>\n<body>\n");
    rf_html_element(&html, "h1", totals, title, translated);
    if (json_object_set_new(totals, "customer", json_string(page->customer)) == 0)
        rf_html_element(&html, "p", totals, "Customer: {customer}", "Kunde: {customer}");
    if (page->check)
        key_check_summary(&html, totals, page->check);
    else
        rf_html_element(
            &html, "p", totals,
            "As of {date}: {failed} failed, {unhealthy} unhealthy, {warning} with warnings, {healthy} healthy.",
            "Stand {date}: {failed} unbekannt, {unhealthy} gestört, {warning} mit Warnung, {healthy} in Ordnung.");
    if (page->month && rf_fleet_month_order(page->month) > 0)
        rf_html_element(&html, "p", NULL, "This month has not begun.", "Dieser Monat hat noch nicht begonnen.");
    else if (page->month && rf_fleet_month_order(page->month) == 0)
        rf_html_element(&html, "p", NULL, "This month is not over.", "Dieser Monat ist noch nicht zu Ende.");
    overview(&html, rows, !page->report);
    if (json_object_get(json_array_get(rows, 0), "exposure"))
        rf_html_table(&html, exposure, rows);
    for (size_t i = 0; page->report && i < json_array_size(rows); i++)
        node_section(&html, json_array_get(rows, i));
    rf_html_raw(&html, "</body>\n</html>\n");
    return html.text;
}

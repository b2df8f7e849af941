// SPDX-License-Identifier: GPL-3.0-or-later
// Search keywords for Cockpit's menu. Without this file, po.de.js would override the menu's own translations.

cockpit.locale({ "": { language: "de" }, guests: [null, "Gäste"], backup: [null, "Sicherung"] });

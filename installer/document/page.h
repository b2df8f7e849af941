/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The hand-over document as a printable page. */
#pragma once

#include "installer/document/html.h"

/* Renders rf_document_facts as HTML without scripts or external resources. The caller frees it. Pure. */
char *rf_document_page(const json_t *facts, enum rf_language language);

/* The sections on client setup (clients.c), daily tasks (office.c), and backup and recovery (recovery.c). */
void rf_document_clients(struct rf_html *html, const json_t *facts);
void rf_document_office(struct rf_html *html, const json_t *facts);
void rf_document_recovery(struct rf_html *html, const json_t *facts);

/* Starts any page with the common style, and leaves its <head> open. */
void rf_document_begin(struct rf_html *html);

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Makes text from a guest or a foreign file safe to show: it can neither control a terminal nor reorder a line. */
#pragma once

/* Rewrites `text` in place as one line of valid UTF-8, and returns it. C0 controls and DEL become spaces. C1 controls,
 * bidirectional controls, Unicode line separators and invalid bytes become "?". */
char *rf_printable(char *text);

/* The same, but keeps newlines and tabs. */
char *rf_printable_lines(char *text);

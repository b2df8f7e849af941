/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The ordinary spellings of a value, for profile fields and recipe settings alike. Callers respell only what is not
 * valid as written, so a value that an earlier version accepted is never changed. All pure.
 */
#pragma once

#include <jansson.h>

/* Each returns the canonical form of a text, or the text as it is; the caller frees it. */
typedef char *rf_respell(const char *text);
rf_respell rf_spell_trimmed; /* without white space at its ends */
rf_respell rf_spell_lower, rf_spell_upper;
rf_respell rf_spell_host;  /* lower case, IDNA (xn--) labels, no final dot */
rf_respell rf_spell_email; /* without a display name, and its domain like a host name */
rf_respell rf_spell_mac;   /* 52-54-00-12-34-56, 5254.0012.3456 or 525400123456, with colons */

/* spelling_values.c */
rf_respell rf_spell_time;    /* "2:00", "2.00 Uhr", "02:00:00" or "2 am" as "02:00" */
rf_respell rf_spell_window;  /* English or German days and their ranges, then two such times */
rf_respell rf_spell_date;    /* "31.1.2030" as "2030-01-31" */
rf_respell rf_spell_network; /* lower case, and a dotted netmask as its prefix length */
rf_respell rf_spell_port;    /* "443/TCP" as "tcp/443" */
rf_respell rf_spell_smtp;    /* HOST:PORT with the scheme that the port implies */

/* Lower case with umlauts and accents spelt out ("Jürgen": "juergen"), as a suggestion. NULL if the text is ASCII
 * already or has other characters. The caller frees it. */
char *rf_spell_ascii(const char *text);

/* A DNS label, with an IDNA one spelt out in the same way ("xn--mller-kva": "mueller"); NULL if that is impossible.
 * The caller frees it. */
char *rf_spell_label(const char *label);

/* true, yes, on, false, no or off, in any case. False if it is none of them. */
bool rf_spell_boolean(const char *text, bool *ret_value);

/* Decimal digits with an optional sign; a number that is too large saturates. False for anything else. */
bool rf_spell_integer(const char *text, long long *ret_value);

/* Whether `text` is `name` apart from case and separators: "RAID 1", "raid-1" and "1" are "raid1". */
bool rf_spell_is_choice(const char *text, const char *name);

/* The JSON Schemas that accept the same spellings; the caller owns them. `regex` has the form ^…$, and `names` is an
 * array of strings. */
json_t *rf_schema_boolean(void);
json_t *rf_schema_integer(json_int_t min, json_int_t max);
json_t *rf_schema_choices(const json_t *names);
json_t *rf_schema_text(const char *regex);

/* Lets `schema` accept a key without a value too, and returns it. */
json_t *rf_schema_or_empty(json_t *schema);

/* Lets the schema of a list or mapping accept a single text too, and returns it. */
json_t *rf_schema_or_single(json_t *schema);

/* Parts of such expressions (ECMA-262). */
#define RF_SPELT_LETTER "([A-Za-z0-9]|[^\\x00-\\x7f])"
#define RF_SPELT_LABEL RF_SPELT_LETTER "+(-+" RF_SPELT_LETTER "+)*"
#define RF_SPELT_DOMAIN RF_SPELT_LABEL "([.]" RF_SPELT_LABEL ")+[.]?"
#define RF_SPELT_NETMASK "[0-9.]+[/ ]+[0-9]+([.][0-9]+){3}"
#define RF_SPELT_TIME "[0-9]{1,2}([:.][0-5][0-9](:00)?)? *([Uu][Hh][Rr]|[Hh]|[AaPp][Mm])?"

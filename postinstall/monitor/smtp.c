/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/monitor/smtp.h"

#include "base/core/base64.h"
#include "base/core/ident.h"
#include "base/core/memory.h"

#include <curl/curl.h>
#include <string.h>
#include <time.h>

enum { SECONDS = 60, CONNECT_SECONDS = 15, BASE64_LINE = 76 };

RF_GUARD(CURL, curl_easy_cleanup);

static void guard_list(struct curl_slist **list)
{
    curl_slist_free_all(*list);
}

/* Base64 keeps line lengths, leading dots and 8-bit text of any message out of the protocol. */
static char *message_text(const struct rf_email *email, const char *hostname, const char *subject, const char *body)
{
    char date[64], id[RF_UUID_TEXT];
    const time_t now = time(NULL);
    struct tm utc;
    strftime(date, sizeof(date), "%a, %d %b %Y %T +0000", gmtime_r(&now, &utc));
    rf_uuid_random(id);
    char *text = rf_format("Date: %s\r\nFrom: %s\r\nTo: ", date, email->from);
    for (size_t i = 0; i < email->to_count; i++)
        rf_append(&text, "%s%s", i ? ",\r\n " : "", email->to[i]);
    rf_append(&text,
              "\r\nSubject: %s\r\nMessage-ID: <%s@%s>\r\nAuto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n"
              "Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: base64\r\n\r\n",
              subject, id, hostname);
    rf_autofree char *lines = rf_replace(body, "\n", "\r\n"), *encoded = rf_base64_encode(lines, strlen(lines));
    for (size_t at = 0, size = strlen(encoded); at < size; at += BASE64_LINE)
        rf_append(&text, "%.*s\r\n", BASE64_LINE, encoded + at);
    return text;
}

struct replies {
    char *rejection; /* the first reply with a 4xx or 5xx code */
    bool after_rcpt, recipient_rejected;
};

static int trace(CURL *curl, curl_infotype type, char *data, size_t size, void *context)
{
    (void)curl;
    struct replies *replies = context;
    if (type == CURLINFO_HEADER_OUT)
        replies->after_rcpt = size > 4 && memcmp(data, "RCPT", 4) == 0;
    if (type != CURLINFO_HEADER_IN || !size || (data[0] != '4' && data[0] != '5'))
        return 0;
    replies->recipient_rejected |= replies->after_rcpt;
    size_t length = 0;
    while (length < size && length < 200 && data[length] >= ' ' && data[length] <= '~')
        length++;
    if (!replies->rejection)
        replies->rejection = rf_format("%.*s", (int)length, data);
    return 0;
}

int rf_smtp_send(const struct rf_email *email, const char *hostname, const char *password, const char *subject,
                 const char *body, rf_error **err)
{
    rf_autofree char *url = rf_format("%s/%s", email->server, hostname); /* the path is the name for EHLO */
    rf_autofree char *text = message_text(email, hostname, subject, body);
    rf_autofile FILE *input = fmemopen(text, strlen(text), "r");
    RF_CLEANUP(guard_list) struct curl_slist *recipients = NULL;
    for (size_t i = 0; i < email->to_count; i++)
        recipients = curl_slist_append(recipients, email->to[i]);
    struct replies replies = {0};
    char detail[CURL_ERROR_SIZE] = "";
    RF_CLEANUP(rf_guard_CURL) CURL *curl = curl_easy_init();
    if (!curl || !input)
        abort();
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "smtp,smtps");
    curl_easy_setopt(curl, CURLOPT_USE_SSL, (long)(email->tls ? CURLUSESSL_ALL : CURLUSESSL_NONE));
    curl_easy_setopt(curl, CURLOPT_USERNAME, email->user);
    curl_easy_setopt(curl, CURLOPT_PASSWORD, password);
    curl_easy_setopt(curl, CURLOPT_MAIL_FROM, email->from);
    curl_easy_setopt(curl, CURLOPT_MAIL_RCPT, recipients);
    curl_easy_setopt(curl, CURLOPT_MAIL_RCPT_ALLLOWFAILS, 1L);
    curl_easy_setopt(curl, CURLOPT_UPLOAD, 1L);
    curl_easy_setopt(curl, CURLOPT_READDATA, input);
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT, (long)SECONDS);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_SECONDS);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, detail);
    curl_easy_setopt(curl, CURLOPT_DEBUGFUNCTION, trace);
    curl_easy_setopt(curl, CURLOPT_DEBUGDATA, &replies);
    curl_easy_setopt(curl, CURLOPT_VERBOSE, 1L);
    const CURLcode code = curl_easy_perform(curl);
    curl_easy_setopt(curl, CURLOPT_VERBOSE, 0L);
    rf_autofree char *rejection = replies.rejection;
    if (code == CURLE_OK && !replies.recipient_rejected)
        return 0;
    if (code == CURLE_OK)
        return rf_fail(err, RF_BAD_PROFILE, "%s rejected a recipient: %s", email->server, rejection);
    return rf_fail(err, RF_FAILED, "%s: %s%s%s", email->server, *detail ? detail : curl_easy_strerror(code),
                   rejection ? ": " : "", rejection ? rejection : "");
}

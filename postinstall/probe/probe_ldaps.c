/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Does LDAPS answer, with a certificate that the guests take? The root DSE is read over TLS from the node (RFC 4512, 5.1: it needs no login). The
 * node's CA has signed the certificate (postinstall/secrets/guest_tls.h), for the address too; only where there is no such CA (a recipe tried without
 * a node) is it not verified.
 */
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "postinstall/probe/probe.h"

#include <curl/curl.h>
#include <linux/close_range.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

#define ATTRIBUTE "defaultNamingContext"

enum { LDAPS_PORT = 636, ANSWER_MAX = 16384 };

struct answer {
    char text[ANSWER_MAX];
    size_t size;
};

/* The value behind the attribute's name where its line is whole, else NULL. */
static const char *naming_context(const struct answer *answer)
{
    const char *found = strstr(answer->text, ATTRIBUTE ": ");
    return found && strchr(found, '\n') ? found + strlen(ATTRIBUTE ": ") : NULL;
}

/* Stops the transfer as soon as the answer is there: libcurl (seen in 7.88) waits for the socket while the rest of the answer
 * already lies in its TLS buffer, and would only come back when the time is up. */
static size_t collect(char *data, size_t size, size_t count, void *user)
{
    struct answer *answer = user;
    size_t room = sizeof(answer->text) - 1 - answer->size, part = size * count < room ? size * count : room;
    memcpy(answer->text + answer->size, data, part);
    answer->size += part;
    return naming_context(answer) ? 0 : size * count;
}

/* `why` has room for CURL_ERROR_SIZE bytes. */
static CURLcode read_root_dse(const char *url, unsigned seconds, const char *ca_file, struct answer *answer, char *why)
{
    CURL *curl = curl_easy_init();
    if (!curl)
        return CURLE_FAILED_INIT;
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, why);
    curl_easy_setopt(curl, CURLOPT_CAINFO, ca_file);
    curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, ca_file ? 1L : 0L);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, ca_file ? 2L : 0L);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT, (long)seconds);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, collect);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, answer);
    CURLcode code = curl_easy_perform(curl);
    curl_easy_cleanup(curl);
    return code;
}

struct query {
    const char *url, *ca_file;
    unsigned seconds;
    struct answer *answer;
    char *why;
    CURLcode code;
};

/* libldap closes libcurl's socket, which libcurl then reads, writes and closes again. Another probe may have got that
 * number meanwhile, so this thread has a descriptor table of its own. */
static void *query_apart(void *data)
{
    struct query *query = data;
    close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_UNSHARE);
    query->code = read_root_dse(query->url, query->seconds, query->ca_file, query->answer, query->why);
    return NULL;
}

static CURLcode run_query(struct query *query)
{
    pthread_t thread;
    if (pthread_create(&thread, NULL, query_apart, query) != 0)
        return CURLE_FAILED_INIT;
    pthread_join(thread, NULL);
    return query->code;
}

static enum rf_health ask(const struct rf_recipe_probe *probe, const struct rf_probe_context *context, char **ret_words)
{
    unsigned port = probe->port ? probe->port : LDAPS_PORT;
    rf_autofree char *url = rf_format("ldaps://%s:%u/?" ATTRIBUTE "?base", context->address, port);
    rf_autofree struct answer *answer = rf_alloc(sizeof(*answer));
    char why[CURL_ERROR_SIZE] = "";
    CURLcode code = run_query(&(struct query){url, context->ca_file, probe->seconds, answer, why, CURLE_OK});
    const char *found = naming_context(answer);
    if (!found) {
        /* libcurl's own words say what is wrong with a certificate; of all else how many milliseconds it took, which is no news each time */
        const char *said = code == CURLE_PEER_FAILED_VERIFICATION ? why : curl_easy_strerror(code);
        *ret_words = rf_printable(rf_format("%s port %u: %s", context->address, port,
                                            code == CURLE_OK ? "no naming context in the root DSE" : said));
        return RF_HEALTH_WAITING;
    }
    *ret_words = rf_printable(rf_format("answers for %.*s", (int)strcspn(found, "\r\n"), found));
    return RF_HEALTH_OK;
}

static const char *const keys[] = {"port", NULL};

const struct rf_probe_ops rf_probe_ldaps = {"ldaps", keys, rf_probe_nothing_missing, ask};

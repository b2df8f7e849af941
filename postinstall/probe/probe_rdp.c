/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Does the guest speak RDP over TLS, as a client from outside begins it? A greeting in plain text, then an ordinary TLS handshake: with the
 * certificate verified, by the node's CA alone, for the guest's address.
 */
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/probe/probe.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>

enum { RDP_PORT = 3389, CONFIRM_SIZE = 19, MS = 1000 };

/* MS-RDPBCGR 2.2.1.1: TPKT, X.224 connection request, RDP_NEG_REQ asking for TLS (protocol 1). */
static const unsigned char hello[] = {3, 0, 0, 19, 14, 0xe0, 0, 0, 0, 0, 0, 1, 0, 8, 0, 1, 0, 0, 0};

static void free_context(SSL_CTX **context)
{
    SSL_CTX_free(*context);
}

static void free_connection(SSL **connection)
{
    SSL_free(*connection);
}

/* A connected socket whose reads and writes end when the time is up; else -1 and errno. */
static int reach(const char *address, unsigned port, unsigned seconds)
{
    const struct timeval patience = {.tv_sec = seconds};
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    errno = EINVAL;
    if (fd >= 0 && inet_pton(AF_INET, address, &to.sin_addr) == 1 &&
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)) == 0 &&
        setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience)) == 0 &&
        connect(fd, (const struct sockaddr *)&to, sizeof(to)) == 0)
        return fd;
    const int why = errno == EINPROGRESS ? ETIMEDOUT : errno; /* as connect(2) says that the time is up */
    if (fd >= 0)
        close(fd);
    errno = why;
    return -1;
}

/* 2.2.1.2: X.224 connection confirm, RDP_NEG_RSP, TLS. NULL: it agrees. */
static const char *greet(int fd)
{
    unsigned char answer[CONFIRM_SIZE];
    if (send(fd, hello, sizeof(hello), MSG_NOSIGNAL) != (ssize_t)sizeof(hello) ||
        recv(fd, answer, sizeof(answer), MSG_WAITALL) != (ssize_t)sizeof(answer))
        return "the response is not RDP";
    return answer[5] == 0xd0 && answer[11] == 2 && answer[15] == 1 ? NULL : "the server refuses TLS";
}

/* Has the handshake something to go on with before `end`? */
static bool goes_on(SSL *connection, int outcome, double end)
{
    const int wants = SSL_get_error(connection, outcome);
    const double left = end - rf_now();
    struct pollfd socket = {.fd = SSL_get_fd(connection), .events = wants == SSL_ERROR_WANT_WRITE ? POLLOUT : POLLIN};
    return (wants == SSL_ERROR_WANT_READ || wants == SSL_ERROR_WANT_WRITE) && left > 0 &&
           poll(&socket, 1, (int)(left * MS)) > 0;
}

/* As a whole within the time: a guest that sends a byte now and then must not keep who asks all the others, too. */
static int connect_within(SSL *connection, unsigned seconds)
{
    const double end = rf_now() + seconds;
    int outcome;
    signal(SIGPIPE, SIG_IGN); /* OpenSSL writes without MSG_NOSIGNAL, and the guest may have hung up */
    ERR_clear_error();
    do
        outcome = SSL_connect(connection);
    while (outcome != 1 && goes_on(connection, outcome, end));
    return outcome;
}

/* NULL: done, and the certificate is good. */
static const char *shake_hands(int fd, const char *address, unsigned seconds, const char *ca_file)
{
    RF_CLEANUP(free_context) SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    if (!context || !ca_file || SSL_CTX_load_verify_file(context, ca_file) != 1)
        return "cannot read the node's CA certificate";
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    RF_CLEANUP(free_connection) SSL *connection = SSL_new(context);
    if (!connection || X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(connection), address) != 1 ||
        SSL_set_fd(connection, fd) != 1 || fcntl(fd, F_SETFL, O_NONBLOCK) < 0)
        return "cannot start TLS";
    if (connect_within(connection, seconds) == 1)
        return NULL;
    const long verdict = SSL_get_verify_result(connection);
    return verdict == X509_V_OK ? "the TLS handshake failed" : X509_verify_cert_error_string(verdict);
}

static enum rf_health ask(const struct rf_recipe_probe *probe, const struct rf_probe_context *context, char **ret_words)
{
    const unsigned port = probe->port ? probe->port : RDP_PORT;
    rf_autofd int fd = reach(context->address, port, probe->seconds);
    const char *why = fd < 0 ? strerror(errno) : greet(fd);
    if (!why)
        why = shake_hands(fd, context->address, probe->seconds, context->ca_file);
    *ret_words = why ? rf_format("%s port %u: %s", context->address, port, why)
                     : rf_strdup("RDP over TLS, certificate verified");
    return why ? RF_HEALTH_WAITING : RF_HEALTH_OK;
}

static const char *const keys[] = {"port", NULL};

const struct rf_probe_ops rf_probe_rdp = {"rdp", keys, rf_probe_nothing_missing, ask};

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Against a server that greets as xrdp does and hands the connection on to openssl's TLS server, and against others. */
#include "base/core/file.h"
#include "base/core/units.h"
#include "base/http/http.h"
#include "base/tools/certificate.h"
#include "postinstall/probe/probe.h"
#include "tests/unit/unit.h"

#include <arpa/inet.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>

enum { GREETING = 19 };

/* X.224 connection confirm: TLS; a refusal (RDP_NEG_FAILURE); the old security without TLS. */
#define AGREES "\x03\x00\x00\x13\x0e\xd0\x00\x00\x12\x34\x00\x02\x00\x08\x00\x01\x00\x00\x00"
#define REFUSES "\x03\x00\x00\x13\x0e\xd0\x00\x00\x12\x34\x00\x03\x00\x08\x00\x02\x00\x00\x00"
#define OLD "\x03\x00\x00\x13\x0e\xd0\x00\x00\x12\x34\x00\x02\x00\x08\x00\x00\x00\x00\x00"

struct server {
    int listener;
    unsigned port, tls_port; /* 0: it ends after the greeting */
    const char *answer;
    void (*then)(int client); /* or NULL */
    unsigned char asked[GREETING];
    pthread_t thread;
};

static int listen_somewhere(unsigned *ret_port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(address);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, size), 0);
    assert_int_equal(listen(fd, 1), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &size), 0);
    *ret_port = ntohs(address.sin_port);
    return fd;
}

/* Both ways, until one side ends. */
static void relay(int client, unsigned port)
{
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK), .sin_port = htons((uint16_t)port)};
    rf_autofd int tls = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct pollfd ends[] = {{client, POLLIN, 0}, {tls, POLLIN, 0}};
    char part[4096];
    if (connect(tls, (const struct sockaddr *)&address, sizeof(address)) < 0)
        return;
    while (poll(ends, 2, 10000) > 0) {
        const int from = ends[0].revents ? 0 : 1;
        const ssize_t got = recv(ends[from].fd, part, sizeof(part), 0);
        if (got <= 0 || send(ends[!from].fd, part, (size_t)got, MSG_NOSIGNAL) != got)
            return;
    }
}

static void *serve(void *data)
{
    struct server *self = data;
    rf_autofd int client = accept4(self->listener, NULL, NULL, SOCK_CLOEXEC);
    if (recv(client, self->asked, GREETING, MSG_WAITALL) == GREETING && self->answer &&
        send(client, self->answer, GREETING, MSG_NOSIGNAL) == GREETING && self->tls_port)
        relay(client, self->tls_port);
    if (self->then)
        self->then(client);
    return NULL;
}

static enum rf_health ask(struct server *self, const char *ca_file, char **ret_words)
{
    self->listener = listen_somewhere(&self->port);
    assert_int_equal(pthread_create(&self->thread, NULL, serve, self), 0);
    const struct rf_recipe_probe probe = {.seconds = 5, .port = self->port};
    const struct rf_probe_context context = {.address = "127.0.0.1", .ca_file = ca_file};
    const enum rf_health health = rf_probe_rdp.ask(&probe, &context, ret_words);
    pthread_join(self->thread, NULL);
    close(self->listener);
    return health;
}

static void who_does_not_agree_is_told(void **state)
{
    (void)state;
    static const struct {
        const char *answer, *words;
    } samples[] = {{REFUSES, "the server refuses TLS"},
                   {OLD, "the server refuses TLS"},
                   {"HTTP/1.1 400 Bad Request", "the server refuses TLS"},
                   {NULL, "the response is not RDP"},
                   {AGREES, "cannot read the node's CA certificate"}};
    for (size_t i = 0; i < RF_COUNT(samples); i++) {
        struct server server = {.answer = samples[i].answer};
        rf_autofree char *words = NULL;
        assert_int_equal(ask(&server, NULL, &words), RF_HEALTH_WAITING);
        rf_autofree char *wanted = rf_format("127.0.0.1 port %u: %s", server.port, samples[i].words);
        assert_int_equal(strncmp(words, wanted, strlen(wanted)), 0);
        assert_int_equal(server.asked[5], 0xe0);
    }
}

static void nobody_there_is_waited_for(void **state)
{
    (void)state;
    unsigned port;
    close(listen_somewhere(&port));
    const struct rf_recipe_probe probe = {.seconds = 2, .port = port};
    const struct rf_probe_context context = {.address = "127.0.0.1"};
    rf_autofree char *words = NULL, *wanted = rf_format("127.0.0.1 port %u: Connection refused", port);
    assert_int_equal(rf_probe_rdp.ask(&probe, &context, &words), RF_HEALTH_WAITING);
    assert_string_equal(words, wanted);
}

static char *write_pem(const char *directory, const char *name, const char *text)
{
    char *path = rf_format("%s/%s", directory, name);
    assert_int_equal(rf_write_file(path, text, strlen(text), 0600, NULL), 0);
    return path;
}

/* A CA, and a guest's certificate by it for that address; returns the CA's path. */
static char *certificates(const char *directory, const char *address, char **ret_certificate, char **ret_key)
{
    static const char *const hosts[] = {"ts1.firma.example", NULL};
    const struct rf_certificate_request root = {.kind = RF_CERTIFICATE_ROOT, .name = "root", .days = 9};
    const struct rf_certificate_request leaf = {
        .kind = RF_CERTIFICATE_SERVER, .name = "ts1", .hosts = hosts, .address = address, .days = 9};
    rf_autosecret char *root_key = NULL, *key = NULL;
    rf_autofree char *authority = NULL, *certificate = NULL;
    assert_int_equal(rf_certificate_key(&root_key, NULL), 0);
    assert_int_equal(rf_certificate_key(&key, NULL), 0);
    assert_int_equal(rf_certificate_make(&root, root_key, NULL, NULL, &authority, NULL), 0);
    assert_int_equal(rf_certificate_make(&leaf, key, authority, root_key, &certificate, NULL), 0);
    *ret_certificate = write_pem(directory, "leaf.pem", certificate);
    *ret_key = write_pem(directory, "leaf.key", key);
    return write_pem(directory, "root.pem", authority);
}

/* Takes its time for a record of TLS: a byte now and then. */
static void drip(int client)
{
    for (int i = 0; i < 40 && send(client, &"\x16\x03\x03\x40\x00"[i < 5 ? i : 4], 1, MSG_NOSIGNAL) == 1; i++)
        usleep(250 * 1000);
}

/* Ends its side, and then the connection: whoever writes next gets a signal. */
static void hang_up(int client)
{
    const struct linger at_once = {.l_onoff = 1};
    shutdown(client, SHUT_WR);
    setsockopt(client, SOL_SOCKET, SO_LINGER, &at_once, sizeof(at_once));
}

/* The watch asks every guest; none of them may end it, or keep it from the others. */
static void a_guest_can_not_hold_or_end_who_asks(void **state)
{
    (void)state;
    void (*const samples[])(int) = {hang_up, drip};
    rf_autofree char *directory = unit_directory(), *certificate = NULL, *key = NULL;
    rf_autofree char *root = certificates(directory, "127.0.0.1", &certificate, &key);
    for (size_t i = 0; i < RF_COUNT(samples); i++) {
        struct server server = {.answer = AGREES, .then = samples[i]};
        rf_autofree char *words = NULL;
        const double begun = rf_now();
        assert_int_equal(ask(&server, root, &words), RF_HEALTH_WAITING);
        assert_non_null(strstr(words, "the TLS handshake failed"));
        assert_true(rf_now() - begun < 7);
    }
    rf_remove_tree(directory, NULL);
}

static pid_t serve_tls(const char *certificate, const char *key, unsigned *ret_port)
{
    close(listen_somewhere(ret_port));
    rf_autofree char *accepts = rf_format("127.0.0.1:%u", *ret_port);
    const char *argv[] = {"openssl", "s_server", "-quiet", "-accept", accepts, "-cert", certificate, "-key", key, NULL};
    pid_t child = 0;
    assert_int_equal(posix_spawnp(&child, argv[0], NULL, NULL, (char **)argv, (char *[]){NULL}), 0);
    for (int i = 0; i < 100 && rf_tcp_connect("127.0.0.1", *ret_port, 1, NULL) < 0; i++)
        usleep(50 * 1000);
    return child;
}

/* The node's CA must have signed it, and for the address that was asked. */
static void the_certificate_is_verified(void **state)
{
    (void)state;
    static const struct {
        const char *address;
        bool own;
        enum rf_health health;
        const char *words;
    } samples[] = {{"127.0.0.1", true, RF_HEALTH_OK, "RDP over TLS, certificate verified"},
                   {"127.0.0.2", true, RF_HEALTH_WAITING, "IP address mismatch"},
                   {"127.0.0.1", false, RF_HEALTH_WAITING, "certificate"}};
    for (size_t i = 0; i < RF_COUNT(samples); i++) {
        rf_autofree char *directory = unit_directory(), *other = unit_directory(), *certificate = NULL, *key = NULL;
        rf_autofree char *root = certificates(directory, samples[i].address, &certificate, &key), *words = NULL;
        rf_autofree char *their_certificate = NULL, *their_key = NULL;
        rf_autofree char *strange = certificates(other, "127.0.0.1", &their_certificate, &their_key);
        struct server server = {.answer = AGREES};
        const pid_t tls = serve_tls(certificate, key, &server.tls_port);
        const enum rf_health health = ask(&server, samples[i].own ? root : strange, &words);
        kill(tls, SIGKILL);
        waitpid(tls, NULL, 0);
        rf_remove_tree(directory, NULL);
        rf_remove_tree(other, NULL);
        if (health != samples[i].health || !strstr(words, samples[i].words))
            fail_msg("case %zu: %s: %s", i, rf_health_name(health), words);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_does_not_agree_is_told),
        cmocka_unit_test(nobody_there_is_waited_for),
        cmocka_unit_test(a_guest_can_not_hold_or_end_who_asks),
        cmocka_unit_test(the_certificate_is_verified),
    };
    return cmocka_run_group_tests_name("postinstall/probe_rdp", tests, NULL, NULL);
}

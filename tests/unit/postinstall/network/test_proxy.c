/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/paths.h"
#include "postinstall/network/proxy.h"
#include "postinstall/secrets/ca.h"
#include "tests/unit/postinstall/fixture.h"

#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

static void open_company(struct fixture *fixture)
{
    rf_autofree char *passwd = rf_format("caddy:x:%u:%u::/var/lib/caddy:/usr/sbin/nologin\n", getuid(), getgid());
    fixture_open_with(fixture, fixture_company, NULL, rf_runner_dry());
    fixture_write(fixture, "/etc/passwd", passwd, 0644);
    assert_int_equal(rf_step_ca.apply(&fixture->env, fixture->model, NULL), 0);
}

static unsigned mode_of(const struct fixture *fixture, const char *file)
{
    rf_autofree char *path = rf_format("%s%s", fixture->root, file);
    struct stat status;
    return stat(path, &status) == 0 ? status.st_mode & 07777 : 0;
}

static void the_configuration_is_as_it_was_reviewed(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open_with(&fixture, fixture_company, NULL, rf_runner_dry());
    rf_autofree char *acme = rf_proxy_text(fixture.model);
    assert_golden("Caddyfile-acme", acme);
    fixture.profile->access.tls = RF_TLS_OWN;
    rf_autofree char *own = rf_proxy_text(fixture.model);
    assert_golden("Caddyfile-own", own);
    fixture_close(&fixture);
}

#define ACME_FOLDER "acme-v02.api.letsencrypt.org-directory"

/* What Caddy keeps of a certificate for crm, valid until `days` from now. */
static void store(const struct fixture *fixture, const char *issuer, unsigned days)
{
    static const char *const hosts[] = {"crm.musterkunde.example", NULL};
    const struct rf_certificate_request request = {
        .kind = RF_CERTIFICATE_SERVER, .name = "crm", .hosts = hosts, .days = days};
    rf_autosecret char *key = NULL;
    rf_autofree char *certificate = NULL,
                     *file = rf_format(RF_PROXY_STATE "/certificates/%s/%s/%s.crt", issuer, hosts[0], hosts[0]);
    assert_int_equal(rf_ca_issue(fixture->model, &request, &key, &certificate, NULL), 0);
    fixture_write(fixture, file, certificate, 0600);
}

/* The first failed renewal, a month before the certificate ended, put the node's own in its place, which no browser trusts. */
static void the_own_ca_is_no_issuer_beside_a_certificate_by_acme(void **state)
{
    (void)state;
    struct fixture fixture;
    open_company(&fixture);
    assert_int_equal(rf_step_proxy.apply(&fixture.env, fixture.model, NULL), 0);
    fixture.model->unattended = true;
    store(&fixture, "richtfest", 90);   /* the node's own */
    store(&fixture, "local", 90);       /* Caddy's own */
    store(&fixture, ACME_FOLDER, 0);    /* ended */
    store(&fixture, ".unfinished", 90); /* no issuer */
    assert_int_equal(rf_step_proxy.probe(&fixture.env, fixture.model, NULL), RF_PROBE_DONE);
    assert_false(rf_proxy_has_acme(&fixture.model->guests[1]));
    store(&fixture, ACME_FOLDER, 90);
    assert_true(rf_proxy_has_acme(&fixture.model->guests[1]));
    assert_false(rf_proxy_has_acme(&fixture.model->guests[3]));
    assert_false(rf_proxy_has_acme(&fixture.model->guests[0])); /* not published */
    assert_int_equal(rf_step_proxy.probe(&fixture.env, fixture.model, NULL), RF_PROBE_TODO);
    assert_int_equal(rf_step_proxy.apply(&fixture.env, fixture.model, NULL), 0);
    assert_int_equal(rf_step_proxy.probe(&fixture.env, fixture.model, NULL), RF_PROBE_DONE);
    rf_autofree char *text = fixture_read(&fixture, RF_PROXY_FILE);
    assert_golden("Caddyfile-held", text);
    fixture_close(&fixture);
}

/* Caddy does not look at what the former authority signed: with the new one alone it would have had nothing to show until that answers. */
static void a_certificate_of_another_authority_does_not_count(void **state)
{
    (void)state;
    struct fixture fixture;
    open_company(&fixture);
    store(&fixture, ACME_FOLDER, 90);
    assert_true(rf_proxy_has_acme(&fixture.model->guests[1]));
    free(fixture.profile->access.acme_directory);
    fixture.profile->access.acme_directory = rf_strdup("https://ca.musterkunde.example:8443/v2/DV~90/");
    assert_false(rf_proxy_has_acme(&fixture.model->guests[1]));
    store(&fixture, "ca.musterkunde.example-8443-v2-dv90", 90);
    assert_true(rf_proxy_has_acme(&fixture.model->guests[1]));
    fixture_close(&fixture);
}

static X509 *parsed(const char *pem)
{
    BIO *bio = BIO_new_mem_buf(pem, -1);
    X509 *certificate = PEM_read_bio_X509(bio, NULL, NULL, NULL);
    BIO_free(bio);
    assert_non_null(certificate);
    return certificate;
}

/* What a device that trusts `trusted` says of a certificate for `host`, signed by the CA or by the proxy. */
static int verdict(const struct fixture *fixture, const char *trusted, const char *host, bool by_proxy)
{
    const struct rf_certificate_request request = {
        .kind = RF_CERTIFICATE_SERVER, .name = "site", .hosts = (const char *const[]){host, NULL}, .days = 1};
    rf_autofree char *anchor = fixture_read(fixture, trusted), *leaf = NULL, *key = NULL;
    rf_autofree char *issuer = fixture_read(fixture, by_proxy ? RF_PROXY_DIR "/authority.pem" : RF_STATE_CA "/ca.pem");
    rf_autofree char *signer = fixture_read(fixture, by_proxy ? RF_PROXY_DIR "/authority.key" : RF_STATE_CA "/key.pem");
    assert_int_equal(rf_certificate_key(&key, NULL), 0);
    assert_int_equal(rf_certificate_make(&request, key, issuer, signer, &leaf, NULL), 0);
    X509 *root = parsed(anchor), *site = parsed(leaf);
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *context = X509_STORE_CTX_new();
    STACK_OF(X509) *sent = sk_X509_new_null();
    sk_X509_push(sent, parsed(issuer));
    X509_STORE_add_cert(store, root);
    X509_STORE_CTX_init(context, store, site, sent);
    X509_STORE_CTX_set_purpose(context, X509_PURPOSE_SSL_SERVER);
    X509_verify_cert(context);
    const int outcome = X509_STORE_CTX_get_error(context);
    X509_STORE_CTX_free(context);
    X509_STORE_free(store);
    sk_X509_pop_free(sent, X509_free);
    X509_free(root);
    X509_free(site);
    return outcome;
}

static void devices_trust_the_ca_only_for_the_public_hostnames(void **state)
{
    (void)state;
    struct fixture fixture;
    open_company(&fixture);
    assert_int_equal(rf_step_proxy.apply(&fixture.env, fixture.model, NULL), 0);
    assert_int_equal(verdict(&fixture, RF_PROXY_ANCHOR, "crm.musterkunde.example", true), X509_V_OK);
    assert_int_equal(verdict(&fixture, RF_PROXY_ANCHOR, "bank.example", false), X509_V_ERR_PERMITTED_VIOLATION);
    assert_int_equal(verdict(&fixture, RF_STATE_CA "/ca.pem", "bank.example", false), X509_V_OK);
    rf_autofree char *path = rf_format("%s" RF_PROXY_ANCHOR, fixture.root);
    assert_int_equal(unlink(path), 0); /* as after an upgrade */
    assert_int_equal(rf_step_proxy.probe(&fixture.env, fixture.model, NULL), RF_PROBE_TODO);
    fixture_close(&fixture);
}

static void it_is_validated_before_it_counts(void **state)
{
    (void)state;
    struct fixture fixture;
    open_company(&fixture);
    assert_int_equal(rf_step_proxy.probe(&fixture.env, fixture.model, NULL), RF_PROBE_TODO);
    assert_int_equal(rf_step_proxy.apply(&fixture.env, fixture.model, NULL), 0);
    assert_int_equal(rf_step_proxy.probe(&fixture.env, fixture.model, NULL), RF_PROBE_DONE);
    rf_autofree char *commands = without_root(&fixture, rf_runner_dry_text(fixture.runner));
    assert_golden("proxy.commands", commands);
    assert_int_equal(mode_of(&fixture, RF_PROXY_DIR "/authority.key"), 0640);
    assert_int_equal(mode_of(&fixture, RF_PROXY_STATE), 0700);
    rf_autosecret char *root = fixture_read(&fixture, RF_STATE_CA "/key.pem");
    rf_autosecret char *key = fixture_read(&fixture, RF_PROXY_DIR "/authority.key");
    assert_string_not_equal(root, key); /* the root's key does not leave the state */
    fixture_close(&fixture);
}

/* With encrypted disks it ended at each boot for want of its configuration, and the names were away until the node's run had found out. */
static void it_starts_when_its_files_can_be_read(void **state)
{
    (void)state;
    struct fixture fixture;
    open_company(&fixture);
    assert_int_equal(rf_step_proxy.apply(&fixture.env, fixture.model, NULL), 0);
    rf_autofree char *unit = fixture_read(&fixture, "/etc/systemd/system/caddy.service.d/richtfest.conf");
    assert_non_null(strstr(unit, "[Unit]\nRequiresMountsFor=/etc/richtfest/proxy /var/lib/richtfest/caddy\n"));
    assert_non_null(strstr(unit, "\nRestart=on-failure\n"));
    fixture_close(&fixture);
}

/* Of the node's secrets that lie behind the encryption this is the one that no link leads to. */
static void its_key_is_not_written_below_a_mount_that_is_missing(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_error *error = NULL;
    open_company(&fixture);
    rf_autofree char *guests = rf_format("%s" RF_STATE_GUESTS, fixture.root),
                     *there = rf_format("%s" RF_STATE_PRIVATE "/guests", fixture.root),
                     *mount = rf_format("%s" RF_PROXY_TOP, fixture.root);
    assert_int_equal(rf_remove_tree(guests, NULL), 0);
    assert_int_equal(rf_make_dirs(there, 0700, NULL), 0);
    assert_int_equal(symlink("private/guests", guests), 0);
    assert_int_equal(rf_step_proxy.apply(&fixture.env, fixture.model, &error), -1);
    assert_error_has(error, "nothing is mounted at /etc/richtfest");
    assert_false(rf_exists(mount));
    fixture_close(&fixture);
}

static void what_caddy_refuses_leaves_the_old_one(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_error *error = NULL;
    open_company(&fixture);
    fixture_write(&fixture, RF_PROXY_FILE, "the old one\n", 0644);
    fixture.env.runner = rf_runner_fault(rf_runner_dry(), 1, 1);
    assert_int_equal(rf_step_proxy.apply(&fixture.env, fixture.model, &error), -1);
    assert_error_has(error, "the new reverse proxy configuration was not applied");
    rf_autofree char *text = fixture_read(&fixture, RF_PROXY_FILE);
    assert_string_equal(text, "the old one\n");
    rf_runner_free(fixture.env.runner);
    fixture_close(&fixture);
}

static void the_authority_is_for_the_published_names_only(void **state)
{
    (void)state;
    struct fixture fixture;
    open_company(&fixture);
    assert_int_equal(rf_step_proxy.apply(&fixture.env, fixture.model, NULL), 0);
    rf_autofree char *before = fixture_read(&fixture, RF_PROXY_DIR "/authority.pem");
    assert_int_equal(rf_step_proxy.apply(&fixture.env, fixture.model, NULL), 0);
    rf_autofree char *same = fixture_read(&fixture, RF_PROXY_DIR "/authority.pem");
    assert_string_equal(before, same);
    char **published = &fixture.model->guests[3].published;
    free(*published);
    *published = rf_strdup("laden.musterkunde.example");
    assert_int_equal(rf_step_proxy.probe(&fixture.env, fixture.model, NULL), RF_PROBE_TODO);
    assert_int_equal(rf_step_proxy.apply(&fixture.env, fixture.model, NULL), 0);
    rf_autofree char *after = fixture_read(&fixture, RF_PROXY_DIR "/authority.pem");
    assert_string_not_equal(before, after);
    fixture_close(&fixture);
}

static void without_names_it_is_stopped(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture, NULL, rf_runner_dry());
    assert_int_equal(rf_step_proxy.probe(&fixture.env, fixture.model, NULL), RF_PROBE_DONE);
    fixture_write(&fixture, RF_PROXY_FILE, "an old one\n", 0644);
    assert_int_equal(rf_step_proxy.probe(&fixture.env, fixture.model, NULL), RF_PROBE_TODO);
    assert_int_equal(rf_step_proxy.apply(&fixture.env, fixture.model, NULL), 0);
    assert_int_equal(rf_step_proxy.probe(&fixture.env, fixture.model, NULL), RF_PROBE_DONE);
    assert_string_equal(rf_runner_dry_text(fixture.runner), "systemctl disable --quiet --now caddy.service\n"
                                                            "systemctl mask --quiet caddy.service\n");
    fixture_close(&fixture);
}

static void a_node_without_caddy_says_so(void **state)
{
    (void)state;
    struct fixture fixture;
    rf_error *error = NULL;
    fixture_open_with(&fixture, fixture_company, NULL, rf_runner_dry());
    assert_int_equal(rf_step_proxy.apply(&fixture.env, fixture.model, &error), -1);
    assert_error(error, "account 'caddy' does not exist on this node; check that its package is installed");
    fixture_close(&fixture);
}

static void its_files_alone_start_nothing(void **state)
{
    (void)state;
    struct fixture fixture;
    open_company(&fixture);
    assert_int_equal(rf_proxy_write(fixture.model, NULL), 0);
    rf_autofree char *text = fixture_read(&fixture, RF_PROXY_FILE), *wanted = rf_proxy_text(fixture.model);
    assert_string_equal(text, wanted);
    assert_int_equal(mode_of(&fixture, RF_PROXY_DIR "/authority.key"), 0640);
    assert_string_equal(rf_runner_dry_text(fixture.runner), "");
    fixture_close(&fixture);
}

#define FALLBACK RF_PROXY_STATE "/certificates/richtfest/crm.musterkunde.example"

static void only_a_manual_run_discards_the_fallback_and_restarts_caddy(void **state)
{
    (void)state;
    static const struct {
        bool unattended, own_tls, has_acme, retries;
    } cases[] = {{.retries = true}, {.unattended = true}, {.own_tls = true}, {.has_acme = true}};
    for (size_t i = 0; i < RF_COUNT(cases); i++) {
        struct fixture fixture;
        open_company(&fixture);
        fixture.model->unattended = cases[i].unattended;
        fixture.profile->access.tls = cases[i].own_tls ? RF_TLS_OWN : RF_TLS_ACME;
        if (cases[i].has_acme)
            store(&fixture, ACME_FOLDER, 90);
        assert_int_equal(rf_step_proxy.apply(&fixture.env, fixture.model, NULL), 0);
        store(&fixture, "richtfest", 1);
        assert_int_equal(rf_step_proxy.probe(&fixture.env, fixture.model, NULL),
                         cases[i].retries ? RF_PROBE_TODO : RF_PROBE_DONE);
        assert_int_equal(rf_step_proxy.apply(&fixture.env, fixture.model, NULL), 0);
        assert_int_equal(mode_of(&fixture, FALLBACK) == 0, cases[i].retries);
        assert_int_equal(strstr(rf_runner_dry_text(fixture.runner), "systemctl restart caddy") != NULL,
                         cases[i].retries);
        fixture_close(&fixture);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_configuration_is_as_it_was_reviewed),
        cmocka_unit_test(the_own_ca_is_no_issuer_beside_a_certificate_by_acme),
        cmocka_unit_test(a_certificate_of_another_authority_does_not_count),
        cmocka_unit_test(devices_trust_the_ca_only_for_the_public_hostnames),
        cmocka_unit_test(it_is_validated_before_it_counts),
        cmocka_unit_test(it_starts_when_its_files_can_be_read),
        cmocka_unit_test(its_key_is_not_written_below_a_mount_that_is_missing),
        cmocka_unit_test(what_caddy_refuses_leaves_the_old_one),
        cmocka_unit_test(the_authority_is_for_the_published_names_only),
        cmocka_unit_test(without_names_it_is_stopped),
        cmocka_unit_test(a_node_without_caddy_says_so),
        cmocka_unit_test(its_files_alone_start_nothing),
        cmocka_unit_test(only_a_manual_run_discards_the_fallback_and_restarts_caddy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

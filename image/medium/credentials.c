/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "image/medium/credentials.h"

#include "base/core/memory.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>

enum { TOKEN_MAX = 8192 };

int rf_token_parse(const char *text, char **ret_token, rf_error **err)
{
    static const char space[] = " \t\r\n";
    const char *token = text + strspn(text, space);
    size_t length = 0;
    while (token[length] > ' ' && token[length] <= '~')
        length++;
    if (length == 0 || length > TOKEN_MAX || token[length + strspn(token + length, space)])
        return rf_fail(err, RF_USAGE, "expected only the token: one word of up to %d printable ASCII characters",
                       TOKEN_MAX);
    *ret_token = rf_format("%.*s", (int)length, token);
    return 0;
}

struct identity {
    BIO *certificates, *key_text, *output;
    X509 *leaf;
    EVP_PKEY *key;
};

static void clear(struct identity *self)
{
    BIO_free(self->certificates);
    BIO_free(self->key_text);
    BIO_free(self->output);
    X509_free(self->leaf);
    EVP_PKEY_free(self->key);
    ERR_clear_error();
}

/* Without this callback OpenSSL would prompt on the terminal. */
/* cppcheck-suppress constParameter ; the type is OpenSSL's */
static int no_passphrase(char *buffer, int size, int writing, void *data)
{
    (void)buffer;
    (void)size;
    (void)writing;
    (void)data;
    return -1;
}

static char *to_pem(const struct identity *self)
{
    bool written = PEM_write_bio_X509(self->output, self->leaf);
    for (X509 *next; (next = PEM_read_bio_X509(self->certificates, NULL, no_passphrase, NULL)); X509_free(next))
        written &= PEM_write_bio_X509(self->output, next) == 1;
    written &= PEM_write_bio_PrivateKey(self->output, self->key, NULL, NULL, 0, NULL, NULL) == 1;
    char *bytes = NULL;
    const long size = BIO_get_mem_data(self->output, &bytes);
    return written ? rf_format("%.*s", (int)size, bytes) : NULL;
}

int rf_client_identity_parse(const char *certificates, const char *key, char **ret_pem, rf_error **err)
{
    RF_CLEANUP(clear) struct identity self = {0};
    self.certificates = BIO_new_mem_buf(certificates, -1);
    self.key_text = BIO_new_mem_buf(key, -1);
    self.output = BIO_new(BIO_s_secmem());
    self.leaf = PEM_read_bio_X509(self.certificates, NULL, no_passphrase, NULL);
    self.key = PEM_read_bio_PrivateKey(self.key_text, NULL, no_passphrase, NULL);
    if (!self.leaf)
        return rf_fail(err, RF_USAGE, "the file contains no PEM certificate");
    if (!self.key)
        return rf_fail(err, RF_USAGE, "the private key is missing or encrypted; pass it unencrypted with --client-key");
    if (X509_check_private_key(self.leaf, self.key) != 1)
        return rf_fail(err, RF_USAGE, "the private key does not belong to the file's first certificate");
    if (X509_cmp_current_time(X509_get0_notAfter(self.leaf)) <= 0)
        return rf_fail(err, RF_USAGE, "the certificate has expired; issue a new one");
    *ret_pem = to_pem(&self);
    return *ret_pem ? 0 : rf_fail(err, RF_FAILED, "cannot encode the certificate and its key");
}

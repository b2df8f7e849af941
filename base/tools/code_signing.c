/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/tools/code_signing.h"

#include "base/core/base64.h"
#include "base/core/file.h"
#include "base/core/memory.h"

#include <ctype.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <string.h>

enum { KEY_FILE_MAX = 16 << 10, SHA512_BYTES = 64, NAME_MAX_BYTES = 128 };

RF_GUARD(BIO, BIO_free);
RF_GUARD(EVP_PKEY, EVP_PKEY_free);
RF_GUARD(EVP_PKEY_CTX, EVP_PKEY_CTX_free);
RF_GUARD(X509, X509_free);
RF_GUARD(X509_CRL, X509_CRL_free);

static EVP_PKEY *read_key(const char *path, rf_error **err)
{
    rf_autofree char *text = NULL;
    if (rf_read_file(path, KEY_FILE_MAX, &text, NULL, err) < 0)
        return NULL;
    RF_CLEANUP(rf_guard_BIO) BIO *source = BIO_new_mem_buf(text, -1);
    EVP_PKEY *key = PEM_read_bio_PUBKEY(source, NULL, NULL, NULL);
    if (!key)
        rf_fail(err, RF_BAD_MACHINE, "%s is not a public key", path);
    return key;
}

static char *without_spaces(const char *text)
{
    char *copy = rf_strdup(text), *to = copy;
    for (; *text; text++)
        if (!isspace((unsigned char)*text))
            *to++ = *text;
    *to = '\0';
    return copy;
}

static int recover(EVP_PKEY *key, const char *signature, char ret_hex[RF_SHA512_HEX], rf_error **err)
{
    rf_autofree char *text = without_spaces(signature ?: "");
    if (!*text)
        return rf_fail(err, RF_BAD_MACHINE, "the signature is missing");
    size_t size = 0, length = key ? (size_t)EVP_PKEY_get_size(key) : 0;
    rf_autofree char *bytes = rf_base64_decode(text, &size);
    rf_autofree unsigned char *digest = rf_alloc(length + 1);
    RF_CLEANUP(rf_guard_EVP_PKEY_CTX) EVP_PKEY_CTX *context = key ? EVP_PKEY_CTX_new(key, NULL) : NULL;
    if (!bytes || !context || EVP_PKEY_verify_recover_init(context) != 1 ||
        EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PADDING) != 1 ||
        EVP_PKEY_CTX_set_signature_md(context, EVP_sha512()) != 1 ||
        EVP_PKEY_verify_recover(context, digest, &length, (unsigned char *)bytes, size) != 1 || length != SHA512_BYTES)
        return rf_fail(err, RF_BAD_MACHINE, "the signature is not the publisher's");
    for (size_t i = 0; i < SHA512_BYTES; i++)
        sprintf(ret_hex + 2 * i, "%02x", digest[i]);
    return 0;
}

int rf_signed_checksum(const char *key_file, const char *signature, char ret_hex[RF_SHA512_HEX], rf_error **err)
{
    RF_CLEANUP(rf_guard_EVP_PKEY) EVP_PKEY *key = read_key(key_file, err);
    return key ? recover(key, signature, ret_hex, err) : -1;
}

static int refuse_revoked(const char *text, EVP_PKEY *authority, const X509 *certificate, rf_error **err)
{
    RF_CLEANUP(rf_guard_BIO) BIO *source = BIO_new_mem_buf(text, -1);
    RF_CLEANUP(rf_guard_X509_CRL) X509_CRL *list = PEM_read_bio_X509_CRL(source, NULL, NULL, NULL);
    X509_REVOKED *entry = NULL;
    if (!list || X509_CRL_verify(list, authority) != 1)
        return rf_fail(err, RF_BAD_MACHINE, "the certificate revocation list is not the publisher's");
    if (certificate && X509_CRL_get0_by_serial(list, &entry, X509_get0_serialNumber(certificate)) == 1)
        return rf_fail(err, RF_BAD_MACHINE, "its certificate is revoked");
    return 0;
}

int rf_revocation_list_check(const char *authority_file, const char *list, rf_error **err)
{
    RF_CLEANUP(rf_guard_EVP_PKEY) EVP_PKEY *authority = read_key(authority_file, err);
    return authority ? refuse_revoked(list, authority, NULL, err) : -1;
}

static bool has_name(const X509 *certificate, const char *name)
{
    char found[NAME_MAX_BYTES];
    const int length =
        X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), NID_commonName, found, sizeof(found));
    return length == (int)strlen(name) && strcmp(found, name) == 0;
}

int rf_certified_checksum(const struct rf_code_signer *signer, const char *signature, char ret_hex[RF_SHA512_HEX],
                          rf_error **err)
{
    RF_CLEANUP(rf_guard_EVP_PKEY) EVP_PKEY *authority = read_key(signer->authority_file, err);
    RF_CLEANUP(rf_guard_BIO) BIO *source = BIO_new_mem_buf(signer->certificate ?: "", -1);
    RF_CLEANUP(rf_guard_X509) X509 *certificate = PEM_read_bio_X509(source, NULL, NULL, NULL);
    if (!authority)
        return -1;
    if (!certificate || X509_verify(certificate, authority) != 1)
        return rf_fail(err, RF_BAD_MACHINE, "its certificate was not issued by the publisher");
    if (!has_name(certificate, signer->name))
        return rf_fail(err, RF_BAD_MACHINE, "its certificate was issued for another app");
    if (signer->revocation_list && refuse_revoked(signer->revocation_list, authority, certificate, err) < 0)
        return -1;
    return recover(X509_get0_pubkey(certificate), signature, ret_hex, err);
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/import/disk_parts.h"

#include "base/core/file.h"
#include "base/core/memory.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <string.h>
#include <zlib.h>

enum { BLOCK = 65536, GZIP_WINDOW = 16 + MAX_WBITS };

RF_GUARD(EVP_MD_CTX, EVP_MD_CTX_free);

static int read_parts(const json_t *parts, const struct rf_chunks *chunks, rf_error **err)
{
    for (size_t i = 0; i < json_array_size(parts); i++) {
        const json_t *part = json_array_get(parts, i);
        if (rf_read_chunks(rf_json_string(part, "path"), (uint64_t)rf_json_integer(part, "offset", 0),
                           (uint64_t)rf_json_integer(part, "length", 0), chunks, err) < 0)
            return -1;
    }
    return 0;
}

static void digest(void *context, const void *bytes, size_t size)
{
    EVP_DigestUpdate(context, bytes, size);
}

/* A line is "SHA256(NAME)= DIGITS", with more or fewer spaces. The number of digits tells the algorithm. */
static int verify(const json_t *parts, const char *name, const char *manifest, rf_error **err)
{
    rf_autofree char *key = rf_format("(%s)", name), *actual = NULL;
    const char *digits = strstr(manifest, key);
    if (!digits)
        return 0;
    digits += strlen(key);
    digits += strspn(digits, " =");
    const size_t count = strspn(digits, "0123456789abcdefABCDEF");
    const EVP_MD *algorithm = count == 40 ? EVP_sha1() : count == 128 ? EVP_sha512() : EVP_sha256();
    RF_CLEANUP(rf_guard_EVP_MD_CTX) EVP_MD_CTX *context = EVP_MD_CTX_new();
    unsigned char sum[EVP_MAX_MD_SIZE];
    unsigned size = 0;
    if (!context || EVP_DigestInit_ex(context, algorithm, NULL) != 1)
        return rf_fail(err, RF_FAILED, "cannot compute the checksum of %s", name);
    if (read_parts(parts, &(struct rf_chunks){.take = digest, .taker = context}, err) < 0)
        return -1;
    EVP_DigestFinal_ex(context, sum, &size);
    for (unsigned i = 0; i < size; i++)
        rf_append(&actual, "%02x", sum[i]);
    if (!actual || strncasecmp(actual, digits, strlen(actual)) != 0)
        return rf_fail(err, RF_FAILED, "%s does not match its checksum in the manifest; copy or export it again", name);
    return 0;
}

int rf_disk_parts_verify(const json_t *parts, const char *name, const char *manifest, rf_error **err)
{
    for (size_t i = 0; i < json_array_size(parts); i++) {
        rf_autojson json_t *chunk = json_pack("[O]", json_array_get(parts, i));
        const char *own = rf_json_string(json_array_get(parts, i), "name");
        if (strcmp(own, name) != 0 && verify(chunk, own, manifest, err) < 0)
            return -1;
    }
    return verify(parts, name, manifest, err);
}

struct output {
    int fd, error; /* the second is an errno */
    uint64_t length, left;
    z_stream stream;
    int state; /* the last result of inflate */
};

static void write_sparse(void *data, const void *bytes, size_t size)
{
    struct output *output = data;
    const char *block = bytes;
    if (!output->error && size && (*block || memcmp(block, block + 1, size - 1) != 0)) {
        errno = ENOSPC;
        if (size > output->left || pwrite(output->fd, block, size, (off_t)output->length) != (ssize_t)size)
            output->error = errno;
        output->left -= size;
    }
    output->length += size;
}

/* A file may hold several gzip streams. */
static void decompress(void *data, const void *bytes, size_t size)
{
    struct output *output = data;
    unsigned char block[BLOCK];
    output->stream.next_in = (unsigned char *)bytes;
    output->stream.avail_in = (unsigned)size;
    while (output->stream.avail_in && !output->error && (output->state == Z_OK || output->state == Z_STREAM_END)) {
        if (output->state == Z_STREAM_END)
            inflateReset(&output->stream);
        output->stream.next_out = block;
        output->stream.avail_out = BLOCK;
        output->state = inflate(&output->stream, Z_NO_FLUSH);
        write_sparse(output, block, BLOCK - output->stream.avail_out);
    }
}

int rf_disk_parts_unpack(struct rf_disk_source *source, const char *to, uint64_t limit, rf_error **err)
{
    rf_autofd int fd = open(to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    struct output output = {.fd = fd, .left = limit};
    if (fd < 0 || inflateInit2(&output.stream, GZIP_WINDOW) != Z_OK)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create %s", to);
    const struct rf_chunks chunks = {.take = source->gzip ? decompress : write_sparse, .taker = &output};
    const int outcome = read_parts(source->parts, &chunks, err);
    inflateEnd(&output.stream);
    if (outcome < 0)
        return -1;
    if (output.error || ftruncate(fd, (off_t)output.length) < 0)
        return rf_fail_errno(err, RF_FAILED, output.error ?: errno, "cannot unpack it to %s", to);
    if (source->gzip && output.state != Z_STREAM_END)
        return rf_fail(err, RF_FAILED, "the compressed disk is truncated or damaged; copy or export it again");
    source->path = rf_strdup(to);
    source->length = output.length;
    return 0;
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/restore/reader.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <string.h>
#include <sys/stat.h>

enum {
    CHUNK = 1 << 20, /* about one of restic's blobs, each of which is a request */
    PER_SEGMENT = RF_SEGMENT_BYTES / CHUNK,
    AHEAD = 48,
    WORKERS = 36,
    WINDOW = 32, /* workers that may fetch ahead; the others are kept for reads that somebody waits for */
    SLOTS = 160,
    SLOW_SECONDS = 1,
};

enum state { EMPTY, QUEUED, LOADING, READY, FAILED };

struct slot {
    enum state state;
    char *directory;
    uint64_t chunk, used;
    size_t length;    /* of its segment */
    unsigned waiters; /* pin it */
    unsigned run;     /* the sequential chunks before it */
    bool visited;
    char *bytes;
};

struct rf_reader {
    pthread_mutex_t mutex;
    pthread_cond_t work, done;
    pthread_t workers[WORKERS];
    struct slot slots[SLOTS];
    uint64_t clock;
    unsigned loading, window;
    bool closing;
    _Atomic uint64_t fetched;
};

int rf_stored_open(char *directory, struct rf_stored *ret_stored, rf_error **err)
{
    rf_autofree char *path = rf_format("%s/" RF_MANIFEST_NAME, directory);
    *ret_stored = (struct rf_stored){directory, rf_manifest_load(path, err)};
    return ret_stored->manifest ? 0 : -1;
}

void rf_stored_clear(struct rf_stored *stored)
{
    free(RF_STEAL(stored->directory));
    rf_manifest_free(RF_STEAL(stored->manifest));
}

static size_t least(size_t one, size_t other)
{
    return one < other ? one : other;
}

static bool fetch(struct slot *slot)
{
    const size_t offset = slot->chunk % PER_SEGMENT * CHUNK, size = least(CHUNK, slot->length - offset);
    rf_autofree char *name = rf_segment_path(slot->chunk / PER_SEGMENT);
    rf_autofree char *path = rf_format("%s/%s", slot->directory, name);
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_DIRECT);
    struct stat status;
    slot->bytes = slot->bytes ?: aligned_alloc(4096, CHUNK);
    return fd >= 0 && slot->bytes && fstat(fd, &status) == 0 && (size_t)status.st_size == slot->length &&
           TEMP_FAILURE_RETRY(pread(fd, slot->bytes, CHUNK, (off_t)offset)) == (ssize_t)size;
}

static struct slot *most_urgent(rf_reader *reader)
{
    struct slot *oldest = NULL;
    for (struct slot *slot = reader->slots; slot < reader->slots + SLOTS; slot++) {
        if (slot->state == QUEUED && slot->waiters)
            return slot;
        if (slot->state == QUEUED && (!oldest || slot->used < oldest->used))
            oldest = slot;
    }
    return reader->loading < reader->window ? oldest : NULL;
}

static void load(rf_reader *reader, struct slot *slot)
{
    const double began = rf_now();
    slot->state = LOADING;
    reader->loading++;
    pthread_mutex_unlock(&reader->mutex);
    const bool whole = fetch(slot);
    pthread_mutex_lock(&reader->mutex);
    reader->loading--;
    reader->fetched += whole ? CHUNK : 0;
    slot->state = whole ? READY : FAILED;
    if (rf_now() - began > SLOW_SECONDS)
        reader->window -= reader->window > 2;
    else
        reader->window += reader->window < WINDOW;
    pthread_cond_broadcast(&reader->done);
}

static void *work(void *data)
{
    rf_reader *reader = data;
    pthread_mutex_lock(&reader->mutex);
    while (!reader->closing) {
        struct slot *slot = most_urgent(reader);
        if (slot)
            load(reader, slot);
        else
            pthread_cond_wait(&reader->work, &reader->mutex);
    }
    pthread_mutex_unlock(&reader->mutex);
    return NULL;
}

rf_reader *rf_reader_new(void)
{
    rf_reader *reader = rf_alloc(sizeof(*reader));
    *reader = (rf_reader){PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, PTHREAD_COND_INITIALIZER,
                          .window = PER_SEGMENT};
    for (size_t i = 0; i < WORKERS; i++)
        if (pthread_create(&reader->workers[i], NULL, work, reader) != 0)
            abort(); /* out of memory, as in base/core/memory.h */
    return reader;
}

void rf_reader_free(rf_reader *reader)
{
    if (!reader)
        return;
    pthread_mutex_lock(&reader->mutex);
    reader->closing = true;
    pthread_cond_broadcast(&reader->work);
    pthread_mutex_unlock(&reader->mutex);
    for (size_t i = 0; i < WORKERS; i++)
        pthread_join(reader->workers[i], NULL);
    for (struct slot *slot = reader->slots; slot < reader->slots + SLOTS; slot++) {
        free(slot->directory);
        free(slot->bytes);
    }
    free(reader);
}

static struct slot *find(rf_reader *reader, const struct rf_stored *stored, uint64_t chunk)
{
    for (struct slot *slot = reader->slots; slot < reader->slots + SLOTS; slot++)
        if (slot->state != EMPTY && slot->chunk == chunk && strcmp(slot->directory, stored->directory) == 0)
            return slot;
    return NULL;
}

static struct slot *least_recent(rf_reader *reader)
{
    struct slot *oldest = NULL;
    for (struct slot *slot = reader->slots; slot < reader->slots + SLOTS; slot++)
        if (slot->state != LOADING && !slot->waiters && (!oldest || slot->used < oldest->used))
            oldest = slot;
    return oldest;
}

/* NULL if every slot is busy. */
static struct slot *request(rf_reader *reader, const struct rf_stored *stored, uint64_t chunk, unsigned run)
{
    struct slot *slot = find(reader, stored, chunk);
    if (!slot && (slot = least_recent(reader))) {
        free(slot->directory);
        *slot = (struct slot){QUEUED,
                              rf_strdup(stored->directory),
                              chunk,
                              .run = run,
                              .bytes = slot->bytes,
                              .length = rf_manifest_length(stored->manifest, chunk / PER_SEGMENT)};
        pthread_cond_signal(&reader->work);
    }
    if (slot)
        slot->used = ++reader->clock;
    return slot;
}

static bool has_data(const rf_manifest *manifest, uint64_t chunk)
{
    const size_t index = chunk / PER_SEGMENT;
    return manifest->changed[index] && chunk % PER_SEGMENT * CHUNK < rf_manifest_length(manifest, index);
}

/* The distance grows with the run, so that a booting guest's scattered reads fetch nothing in vain. */
static void fetch_ahead(rf_reader *reader, const struct rf_stored *stored, struct slot *slot)
{
    const struct slot *previous = find(reader, stored, slot->chunk - 1);
    if (previous && previous->visited)
        slot->run = previous->run + 1;
    slot->visited = true;
    size_t left = least(slot->run, AHEAD);
    for (uint64_t chunk = slot->chunk + 1; left && chunk < stored->manifest->count * PER_SEGMENT; chunk++)
        if (has_data(stored->manifest, chunk)) {
            request(reader, stored, chunk, slot->run + 1);
            left--;
        }
}

static bool await(rf_reader *reader, double deadline)
{
    const struct timespec limit = {.tv_sec = (time_t)deadline + 1};
    return (deadline > 0 ? pthread_cond_clockwait(&reader->done, &reader->mutex, CLOCK_MONOTONIC, &limit)
                         : pthread_cond_wait(&reader->done, &reader->mutex)) == 0;
}

static enum rf_read read_chunk(rf_reader *reader, const struct rf_stored *stored, struct rf_segment_part part,
                               char *bytes, double deadline)
{
    struct slot *slot;
    while (!(slot = request(reader, stored, part.index * PER_SEGMENT + part.offset / CHUNK, 0)))
        if (!await(reader, deadline))
            return RF_READ_LATE;
    slot->waiters++;
    if (slot->state == FAILED || slot->state == QUEUED) { /* a failure may be of an earlier mount */
        slot->state = QUEUED;
        pthread_cond_signal(&reader->work);
    }
    if (!slot->visited)
        fetch_ahead(reader, stored, slot);
    while (slot->state < READY && await(reader, deadline))
        continue;
    if (slot->state == READY) { /* it is pinned, so the workers need not wait for the copy */
        pthread_mutex_unlock(&reader->mutex);
        memcpy(bytes, slot->bytes + part.offset % CHUNK, part.size);
        pthread_mutex_lock(&reader->mutex);
    }
    slot->waiters--;
    return slot->state == READY ? RF_READ_OK : slot->state == FAILED ? RF_READ_FAILED : RF_READ_LATE;
}

enum rf_read rf_reader_read(rf_reader *reader, const struct rf_stored *stored, struct rf_segment_part part, char *bytes,
                            double deadline)
{
    enum rf_read result = RF_READ_OK;
    if (!stored->manifest->changed[part.index]) {
        memset(bytes, 0, part.size);
        return result;
    }
    for (size_t done = 0; result == RF_READ_OK && done < part.size;) {
        const size_t offset = part.offset + done, size = least(part.size - done, CHUNK - offset % CHUNK);
        pthread_mutex_lock(&reader->mutex);
        result = read_chunk(reader, stored, (struct rf_segment_part){part.index, offset, size}, bytes + done, deadline);
        pthread_mutex_unlock(&reader->mutex);
        done += size;
    }
    return result;
}

uint64_t rf_reader_fetched(const rf_reader *reader)
{
    return reader->fetched;
}

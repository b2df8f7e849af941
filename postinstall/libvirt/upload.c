/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/libvirt/upload.h"

#include "base/core/memory.h"
#include "base/core/paths.h"
#include "base/core/units.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

enum { CHUNK = 255 << 10 }; /* below the smallest payload limit of libvirt's protocol */

RF_GUARD(virStorageVol, virStorageVolFree);
RF_GUARD(virStream, virStreamFree);

struct transfer {
    struct rf_step_env *env;
    const struct rf_upload *upload;
    virStreamPtr stream;
    int fd;
    off_t size, offset;
    uint64_t sent, total; /* without holes */
    double started;
};

static void throttle(const struct transfer *transfer)
{
    const uint64_t bandwidth = transfer->upload->bandwidth;
    while (bandwidth && (double)transfer->sent > (rf_now() - transfer->started) * (double)bandwidth)
        usleep(10 * 1000);
}

static int send_data(struct transfer *transfer, off_t end, rf_error **err)
{
    const struct rf_upload *upload = transfer->upload;
    rf_autofree char *buffer = rf_alloc(CHUNK);
    while (transfer->offset < end) {
        if (upload->cancelled && upload->cancelled())
            return rf_fail(err, RF_FAILED, "cancelled");
        const off_t left = end - transfer->offset;
        const ssize_t got = pread(transfer->fd, buffer, left < CHUNK ? (size_t)left : CHUNK, transfer->offset);
        if (got <= 0)
            return rf_fail_errno(err, RF_FAILED, got < 0 ? errno : ENODATA, "cannot read %s", upload->path);
        const int sent = virStreamSend(transfer->stream, buffer, (size_t)got);
        if (sent < 0)
            return rf_libvirt_fail(err, "cannot send %s", upload->path);
        transfer->offset += sent;
        transfer->sent += (uint64_t)sent;
        rf_step_progress(transfer->env, transfer->sent,
                         transfer->sent > transfer->total ? transfer->sent : transfer->total, "bytes");
        throttle(transfer);
    }
    return 0;
}

/* Sends the next hole and the data after it. */
static int send_extent(struct transfer *transfer, rf_error **err)
{
    const char *path = transfer->upload->path;
    off_t data = lseek(transfer->fd, transfer->offset, SEEK_DATA);
    if (data < 0 && errno == ENXIO)
        data = transfer->size;
    const off_t end = data < 0 || data == transfer->size ? data : lseek(transfer->fd, data, SEEK_HOLE);
    if (end < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", path);
    if (data > transfer->offset && virStreamSendHole(transfer->stream, data - transfer->offset, 0) < 0)
        return rf_libvirt_fail(err, "cannot send %s", path);
    transfer->offset = data;
    return send_data(transfer, end, err);
}

static virStorageVolPtr find_volume(virConnectPtr connection, const char *path)
{
    rf_autopool virStoragePoolPtr pool = virStoragePoolLookupByTargetPath(connection, RF_POOL_DIR);
    return pool && virStoragePoolRefresh(pool, 0) == 0 ? virStorageVolLookupByPath(connection, path) : NULL;
}

int rf_upload_run(struct rf_step_env *env, const struct rf_upload *upload, rf_error **err)
{
    struct stat status;
    rf_autofd int fd = open(upload->path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &status) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot open %s", upload->path);
    virConnectPtr connection = rf_libvirt_connect(upload->target, err);
    if (!connection)
        return -1;
    RF_CLEANUP(rf_guard_virStorageVol) virStorageVolPtr volume = find_volume(connection, upload->path);
    if (!volume)
        return rf_fail(err, RF_FAILED, "the target's image pool does not list %s; see 'virsh pool-list' there",
                       upload->path);
    RF_CLEANUP(rf_guard_virStream) virStreamPtr stream = virStreamNew(connection, 0);
    if (!stream || virStorageVolUpload(volume, stream, 0, 0, VIR_STORAGE_VOL_UPLOAD_SPARSE_STREAM) < 0)
        return rf_libvirt_fail(err, "cannot start the copy of %s", upload->path);
    struct transfer transfer = {
        env, upload, stream, fd, status.st_size, .total = (uint64_t)status.st_blocks * 512, .started = rf_now()};
    while (transfer.offset < transfer.size)
        if (send_extent(&transfer, err) < 0) {
            virStreamAbort(stream);
            return -1;
        }
    return virStreamFinish(stream) < 0 ? rf_libvirt_fail(err, "cannot complete the copy of %s", upload->path) : 0;
}

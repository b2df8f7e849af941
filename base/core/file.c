/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "base/core/file.h"

#include "base/core/memory.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <libgen.h>
#include <sched.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/sendfile.h>
#include <sys/stat.h>

enum { READ_CHUNK = 64 << 10, LARGE_CHUNK = 1 << 20 };

static int read_some(int fd, char **buffer, size_t *used, size_t *room)
{
    if (*used == *room) {
        *room += *room + READ_CHUNK;
        char *larger = realloc(*buffer, *room + 1);
        if (!larger)
            abort();
        *buffer = larger;
    }
    ssize_t got = read(fd, *buffer + *used, *room - *used);
    if (got > 0)
        *used += (size_t)got;
    return got < 0 ? (errno == EINTR ? 1 : -1) : got > 0;
}

int rf_read_file(const char *path, size_t max, char **ret_text, size_t *ret_size, rf_error **err)
{
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot open %s", path);
    return rf_read_fd(fd, path, max, ret_text, ret_size, err);
}

int rf_read_fd(int fd, const char *path, size_t max, char **ret_text, size_t *ret_size, rf_error **err)
{
    rf_autofree char *buffer = NULL;
    size_t used = 0, room = 0;
    int more;
    while ((more = read_some(fd, &buffer, &used, &room)) > 0)
        if (used > max)
            return rf_fail(err, RF_FAILED, "%s exceeds the limit of %zu bytes", path, max);
    if (more < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", path);
    buffer[used] = '\0';
    *ret_text = RF_STEAL(buffer);
    if (ret_size)
        *ret_size = used;
    return 0;
}

/* 1: more may come, 0: the end, -1: errno says why. */
static int read_chunk(int fd, char *buffer, uint64_t *left, uint64_t *done, const struct rf_chunks *chunks)
{
    ssize_t got = *left ? read(fd, buffer, *left < LARGE_CHUNK ? *left : LARGE_CHUNK) : 0;
    if (got < 0)
        return errno == EINTR ? 1 : -1;
    if (got == 0)
        return 0;
    chunks->take(chunks->taker, buffer, (size_t)got);
    *left -= (uint64_t)got;
    *done += (uint64_t)got;
    if (chunks->progress)
        chunks->progress(chunks->data, *done);
    return 1;
}

int rf_read_chunks(const char *path, uint64_t offset, uint64_t size, const struct rf_chunks *chunks, rf_error **err)
{
    rf_autofd int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot open %s", path);
    if (offset && lseek(fd, (off_t)offset, SEEK_SET) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", path);
    posix_fadvise(fd, 0, 0, POSIX_FADV_SEQUENTIAL);
    rf_autofree char *buffer = rf_alloc(LARGE_CHUNK);
    uint64_t left = size, done = 0;
    int more;
    while ((more = read_chunk(fd, buffer, &left, &done, chunks)) > 0)
        ;
    if (more < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot read %s", path);
    if (left && size != RF_TO_THE_END)
        return rf_fail(err, RF_FAILED, "%s ends %" PRIu64 " bytes early", path, left);
    return 0;
}

char *rf_read_line(const char *path)
{
    char *text = NULL;
    if (rf_read_file(path, READ_CHUNK, &text, NULL, NULL) < 0)
        return NULL;
    text[strcspn(text, "\n")] = '\0';
    size_t length = strlen(text), blanks = strspn(text, " \t");
    while (length > blanks && strchr(" \t\r", text[length - 1]))
        text[--length] = '\0';
    memmove(text, text + blanks, length - blanks + 1);
    return text;
}

static int write_all(int fd, const char *data, size_t size)
{
    while (size > 0) {
        ssize_t wrote = write(fd, data, size);
        if (wrote < 0 && errno != EINTR)
            return -1;
        if (wrote > 0) {
            data += wrote;
            size -= (size_t)wrote;
        }
    }
    return 0;
}

static char *directory_of(const char *path)
{
    rf_autofree char *copy = rf_strdup(path);
    return rf_strdup(dirname(copy));
}

static char *temporary_beside(const char *path)
{
    rf_autofree char *copy = rf_strdup(path);
    rf_autofree char *directory = directory_of(path);
    return rf_format("%s/.%s.rf-new", directory, basename(copy));
}

/* Waits for whoever writes the file. 1: it still has that name, 0: it was renamed or removed meanwhile, -1: errno says why. */
static int lock_named(int fd, const char *name)
{
    struct stat held, named;
    while (flock(fd, LOCK_EX) < 0)
        if (errno != EINTR)
            return -1;
    if (fstat(fd, &held) < 0)
        return -1;
    return lstat(name, &named) == 0 && held.st_dev == named.st_dev && held.st_ino == named.st_ino;
}

/* One that nobody has locked was left by a kill. It is not used again: whoever could read it then may still have it open. */
static int remove_left(const char *temporary)
{
    rf_autofd int fd = open(temporary, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT ? 0 : -1;
    const int named = lock_named(fd, temporary);
    return named > 0 ? unlink(temporary) : named;
}

/* Empty, 0600, and locked until it is closed. Under a random name what a kill leaves would stay for ever: a copy of a secret, half an image. */
static int open_temporary(const char *temporary)
{
    for (;;) {
        const int fd = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        if (fd < 0 && (errno != EEXIST || remove_left(temporary) < 0))
            return -1;
        if (fd < 0)
            continue;
        if (lock_named(fd, temporary) != 0) /* where a file system has no locks, O_EXCL keeps others out */
            return fd;
        close(fd);
    }
}

/* Where the rename has happened, the name may be the next writer's. */
static void drop_temporary(int fd, const char *temporary)
{
    if (lock_named(fd, temporary) != 0)
        unlink(temporary);
}

/* Without this a rename may be lost with the power (fsync(2): "an explicit fsync() on a file descriptor for the directory"). */
static int sync_directory(const char *path)
{
    rf_autofree char *directory = directory_of(path);
    rf_autofd int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 ? -1 : fsync(fd);
}

static int finish_temporary(int fd, const char *temporary, const char *path, mode_t mode)
{
    if (fchmod(fd, mode) < 0 || fsync(fd) < 0 || rename(temporary, path) < 0)
        return -1;
    return sync_directory(path);
}

/* The rename would put a file in the place of a device: root that writes to /dev/null. */
static int check_target(const char *path, rf_error **err)
{
    struct stat status;
    if (stat(path, &status) < 0 || S_ISREG(status.st_mode))
        return 0;
    return rf_fail(err, RF_FAILED, "cannot write %s: it exists and is not a regular file", path);
}

int rf_write_file(const char *path, const void *data, size_t size, mode_t mode, rf_error **err)
{
    if (check_target(path, err) < 0)
        return -1;
    rf_autofree char *temporary = temporary_beside(path);
    rf_autofd int fd = open_temporary(temporary);
    if (fd < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot write %s", path);
    if (write_all(fd, data, size) < 0 || finish_temporary(fd, temporary, path, mode) < 0) {
        int why = errno;
        drop_temporary(fd, temporary);
        return rf_fail_errno(err, RF_FAILED, why, "cannot write %s", path);
    }
    return 0;
}

int rf_make_dirs(const char *path, mode_t mode, rf_error **err)
{
    rf_autofree char *copy = rf_strdup(path);
    for (char *slash = copy + 1; slash && *slash; slash++) {
        slash = strchrnul(slash, '/');
        bool last = *slash == '\0';
        *slash = '\0';
        if (mkdir(copy, mode) == 0 ? chmod(copy, mode) < 0 : errno != EEXIST) /* chmod: whatever the umask */
            return rf_fail_errno(err, RF_FAILED, errno, "cannot create directory %s", copy);
        if (last)
            break;
        *slash = '/';
    }
    return 0;
}

static int remove_one(const char *path, const struct stat *status, int kind, struct FTW *where)
{
    (void)status;
    (void)kind;
    (void)where;
    return remove(path);
}

int rf_remove_file(const char *path, rf_error **err)
{
    rf_autofree char *temporary = temporary_beside(path);
    if (remove_left(temporary) < 0 || (unlink(path) < 0 && errno != ENOENT))
        return rf_fail_errno(err, RF_FAILED, errno, "cannot remove %s", path);
    return 0;
}

void rf_guard_temporary(char **path)
{
    if (*path)
        unlink(*path);
    free(*path);
}

int rf_remove_tree(const char *path, rf_error **err)
{
    if (nftw(path, remove_one, 32, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) < 0 && errno != ENOENT)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot remove %s", path);
    return 0;
}

static int copy_data(int from, int to, uint64_t total, void (*progress)(void *, uint64_t, uint64_t), void *data)
{
    uint64_t done = 0;
    for (;;) {
        ssize_t sent = sendfile(to, from, NULL, 4 << 20);
        if (sent < 0 && errno == EINTR)
            continue;
        if (sent <= 0)
            return sent < 0 || done != total ? -1 : 0;
        done += (uint64_t)sent;
        if (progress)
            progress(data, done, total);
    }
}

int rf_copy_file(const char *from, const char *to, mode_t mode,
                 void (*progress)(void *data, uint64_t done, uint64_t total), void *data, rf_error **err)
{
    rf_autofd int in = open(from, O_RDONLY | O_CLOEXEC);
    struct stat status;
    if (in < 0 || fstat(in, &status) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot open %s", from);
    if (check_target(to, err) < 0)
        return -1;
    rf_autofree char *temporary = temporary_beside(to);
    rf_autofd int out = open_temporary(temporary);
    if (out < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot write %s", to);
    errno = EIO; /* a source that ended early sets none */
    if (copy_data(in, out, (uint64_t)status.st_size, progress, data) < 0 ||
        finish_temporary(out, temporary, to, mode) < 0) {
        int why = errno;
        drop_temporary(out, temporary);
        return rf_fail_errno(err, RF_FAILED, why, "cannot copy %s to %s", from, to);
    }
    return 0;
}

bool rf_exists(const char *path)
{
    return access(path, F_OK) == 0;
}

bool rf_is_mounted(const char *path)
{
    struct stat is, above;
    rf_autofree char *parent = rf_format("%s/..", path);
    return stat(path, &is) == 0 && stat(parent, &above) == 0 && is.st_dev != above.st_dev;
}

/* qemu-img leaves that to the kernel, and a disk that has its name must be whole. */
int rf_disk_flush(const char *path, rf_error **err)
{
    rf_autofd int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0 || fchmod(fd, 0600) < 0 || fsync(fd) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot flush %s", path);
    return 0;
}

int rf_mounts_private(rf_error **err)
{
    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0)
        return rf_fail_errno(err, RF_FAILED, errno, "cannot create a mount namespace");
    return 0;
}

bool rf_same_file(const char *one, const char *other)
{
    struct stat a, b;
    return stat(one, &a) == 0 && stat(other, &b) == 0 && a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

char *rf_path_beside(const char *path, const char *suffix)
{
    const char *dot = strrchr(path, '.');
    const size_t stem = dot && !strchr(dot, '/') ? (size_t)(dot - path) : strlen(path);
    return rf_format("%.*s.%s", (int)stem, path, suffix);
}

int rf_directory_flush(const char *path, rf_error **err)
{
    rf_autofd int directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return directory < 0 || fsync(directory) < 0 ? rf_fail_errno(err, RF_FAILED, errno, "cannot flush %s", path) : 0;
}

/* The kernel reports an existing target before the file system can reject the flag. */
int rf_rename_new(const char *from, const char *to)
{
    const int result = renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE);
    return result < 0 && errno == EINVAL ? rename(from, to) : result;
}

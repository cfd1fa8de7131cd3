// Calls on files. They work on real files, and `disk.c` decides whether they fail and what survives a power failure.
#include "guest.h"

#include <linux/aio_abi.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <sys/vfs.h>

#define DISK_BLOCKS (16 << 20)
#define MAX_CONTEXTS 64

struct file {
    struct object object;
    struct inode *inode;
    int descriptor, flags;
};

/// A context of io_setup(2), which has at most one write under way.
struct context {
    struct iocb write;
    struct inode *inode;
    int64_t result;
    uint64_t completion;
    bool is_under_way, is_complete;
};

bool next_sync_fails;
static int syncs_under_way, context_count;
static struct context contexts[MAX_CONTEXTS];

bool is_disk_busy(void) { return syncs_under_way > 0; }

static uint64_t begin_sync(void) {
    syncs_under_way++;
    return now + 1 + random_below(machine.sync_nanoseconds);
}

static int end_sync(struct inode *inode, off_t offset, off_t end) {
    syncs_under_way--;
    if (next_sync_fails) {
        next_sync_fails = false;
        return fail(EIO);
    }
    if (inode) make_durable(inode, offset, end);
    return 0;
}

static ssize_t write_at(struct file *file, const void *bytes, size_t count, off_t offset, bool is_durable) {
    if (prepare_write(file->inode, file->descriptor, offset, count) != 0) return -1;
    ssize_t written = KERNEL(pwrite64, file->descriptor, (long)bytes, count, offset);
    if (written < 0 || !is_durable) return written;
    sleep_until(begin_sync());
    return end_sync(file->inode, offset, offset + written) == 0 ? written : -1;
}

static ssize_t file_write(struct object *object, const void *bytes, size_t count) {
    struct file *file = (struct file *)object;
    off_t offset = lseek(file->descriptor, 0, file->flags & O_APPEND ? SEEK_END : SEEK_CUR);
    ssize_t written = write_at(file, bytes, count, offset, file->flags & O_DSYNC);
    if (written > 0) lseek(file->descriptor, offset + written, SEEK_SET);
    return written;
}

static const struct operations file_operations = {.write = file_write};

int open(const char *path, int flags, ...) {
    va_list list;
    va_start(list, flags);
    mode_t mode = va_arg(list, mode_t);
    va_end(list);
    if (describes_machine(path)) return open_description(path);
    int descriptor = KERNEL(openat, AT_FDCWD, (long)path, flags, mode);
    struct stat status;
    if (descriptor < 0 || fstat(descriptor, &status) != 0 || !S_ISREG(status.st_mode)) return descriptor;
    struct file *file = attach(descriptor, &file_operations, sizeof *file);
    file->inode = inode_of(status.st_ino), file->descriptor = descriptor, file->flags = flags;
    return descriptor;
}

ssize_t pread(int descriptor, void *bytes, size_t count, off_t offset) {
    struct file *file = object_of(descriptor, &file_operations);
    if (file && is_unreadable(file->inode, offset, count)) return fail(EIO);
    return KERNEL(pread64, descriptor, (long)bytes, count, offset);
}

ssize_t pwrite(int descriptor, const void *bytes, size_t count, off_t offset) {
    struct file *file = object_of(descriptor, &file_operations);
    if (!file) return KERNEL(pwrite64, descriptor, (long)bytes, count, offset);
    return write_at(file, bytes, count, offset, file->flags & O_DSYNC);
}

int fsync(int descriptor) {
    struct file *file = object_of(descriptor, &file_operations);
    sleep_until(begin_sync());
    return end_sync(file ? file->inode : NULL, 0, INT64_MAX);
}

int fdatasync(int descriptor) { return fsync(descriptor); }

int fallocate(int descriptor, int mode, off_t offset, off_t count) {
    struct file *file = object_of(descriptor, &file_operations);
    if (!file) return fail(EBADF);
    if (mode != FALLOC_FL_KEEP_SIZE) unsupported("this mode of fallocate");
    return machine.is_thinly_provisioned ? 0 : preallocate(file->inode, descriptor, offset, offset + count);
}

static int report_removal(const char *path, int result) {
    if (result == 0) emit_bytes(SIM_REMOVED, 0, path, strlen(path));
    return result;
}

int unlink(const char *path) { return report_removal(path, unlinkat(AT_FDCWD, path, 0)); }

int rename(const char *path, const char *target) { return report_removal(path, renameat(AT_FDCWD, path, AT_FDCWD, target)); }

int fstatvfs(int descriptor, struct statvfs *disk) {
    *disk = (struct statvfs){.f_bsize = BLOCK_BYTES, .f_frsize = BLOCK_BYTES, .f_blocks = DISK_BLOCKS};
    disk->f_bfree = disk->f_bavail = machine.is_disk_full && !machine.is_thinly_provisioned ? 0 : DISK_BLOCKS / 2;
    return 0;
}

int statvfs(const char *path, struct statvfs *disk) { return access(path, F_OK) == 0 ? fstatvfs(-1, disk) : -1; }

int fstatfs(int descriptor, struct statfs *system) {
    *system = (struct statfs){.f_type = machine.has_durable_writes ? XFS_SUPER_MAGIC : OVERLAYFS_SUPER_MAGIC};
    return 0;
}

static long submit(struct context *context, const struct iocb *write) {
    struct file *file = object_of(write->aio_fildes, &file_operations);
    if (!file) return fail(EBADF);
    ssize_t written = write_at(file, (void *)write->aio_buf, write->aio_nbytes, write->aio_offset, false);
    *context = (struct context){*write, file->inode, written < 0 ? -errno : written, begin_sync(), true, false};
    return 1;
}

uint64_t complete_writes(void) {
    uint64_t next = NEVER;
    for (struct context *context = contexts; context < contexts + context_count; context++) {
        if (!context->is_under_way) continue;
        if (now < context->completion) {
            next = MIN(next, context->completion);
            continue;
        }
        off_t offset = context->write.aio_offset;
        if (end_sync(context->result > 0 ? context->inode : NULL, offset, offset + context->result) != 0) context->result = -EIO;
        context->is_under_way = false, context->is_complete = true;
        count_up(context->write.aio_resfd);
    }
    return next;
}

static bool is_idle(void *context) { return !((struct context *)context)->is_under_way; }

static long collect(struct context *context, bool waits, struct io_event *event) {
    if (waits) wait_until(is_idle, context, NEVER);
    if (!context->is_complete) return 0;
    context->is_complete = false;
    event->res = context->result;
    return 1;
}

/// The calls of `CLinux`, in the forms in which it makes them. All others go to the kernel.
long file_call(long number, const long a[6]) {
    struct file *file = object_of((int)a[0], &file_operations);
    const struct iovec *piece = (const struct iovec *)a[1];
    switch (number) {
    case SYS_fallocate: return fallocate(a[0], a[1], a[2], a[3]);
    case SYS_pwritev2: return file ? write_at(file, piece->iov_base, piece->iov_len, a[3], a[5] & RWF_DSYNC) : fail(EBADF);
    case SYS_io_setup:
        if (context_count == MAX_CONTEXTS) return fail(EAGAIN);
        *(struct context **)a[1] = &contexts[context_count++];
        return 0;
    case SYS_io_submit: return submit((struct context *)a[0], *(struct iocb **)a[2]);
    case SYS_io_getevents: return collect((struct context *)a[0], (int)a[1] > 0, (struct io_event *)a[3]);
    case SYS_statx:
        if (a[3] != STATX_BTIME) return kernel_call(number, a);
        *(struct statx *)a[4] = (struct statx){.stx_mask = STATX_BTIME, .stx_btime.tv_sec = machine.generation};
        return 0;
    case SYS_io_destroy: wait_until(is_idle, (void *)a[0], NEVER); return 0;
    default: return kernel_call(number, a);
    }
}

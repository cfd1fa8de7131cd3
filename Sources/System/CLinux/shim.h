// System calls that Swift's Glibc module leaves out: it sees the headers without GNU extensions.
#ifndef SYNOD_CLINUX_SHIM_H
#define SYNOD_CLINUX_SHIM_H

#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <linux/futex.h>
#include <linux/stat.h>
#include <malloc.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

/// Promises room in a file without changing its size (fallocate(2), FALLOC_FL_KEEP_SIZE).
static inline int linux_reserve(int descriptor, off_t offset, off_t count) {
    const int keep_size = 1;
    return (int)syscall(SYS_fallocate, descriptor, keep_size, offset, count);
}

/// A write that returns when the bytes are durable (pwritev2(2), RWF_DSYNC): one call, and one command to
/// the disk where a write followed by fdatasync(2) may need two.
static inline ssize_t linux_write_durably(int descriptor, const void *bytes, size_t count, off_t offset) {
    const int dsync = 2;
    struct iovec piece = {(void *)bytes, count};
    // The kernel takes the offset in two halves, of which a 64-bit machine uses the first.
    return syscall(SYS_pwritev2, descriptor, &piece, 1, offset, 0, dsync);
}

/// Whether `linux_write_durably` is known to make durable what it writes to this file. File systems that hand the write on to
/// somebody else, a program or a server, may pass over the flag and report success. An overlay does not say what it lies on.
static inline int linux_heeds_durable_writes(int descriptor) {
    struct statfs status;
    if (fstatfs(descriptor, &status) != 0) return 0;
    switch ((uint32_t)status.f_type) {
    case 0x0000ef53: // ext2, ext3, ext4
    case 0x58465342: // XFS
    case 0x9123683e: // Btrfs
    case 0xf2f52010: // F2FS
    case 0x2fc12fc1: // ZFS
    case 0x01021994: // tmpfs, on which nothing is durable
        return 1;
    default: return 0;
    }
}

/// Has writes pass by the system's cache, or not any more (open(2), O_DIRECT). Returns 0 where that is impossible.
static inline int linux_pass_by_cache(int descriptor, int passes) {
    int flags = fcntl(descriptor, F_GETFL);
    return flags >= 0 && fcntl(descriptor, F_SETFL, passes ? flags | __O_DIRECT : flags & ~__O_DIRECT) == 0;
}

/// Writes a file's changed pages and waits for the disk, which may keep them in its cache (sync_file_range(2)). An error is
/// told once, and so not by the next fdatasync(2). A system without the call leaves all to that, and this returns 0.
static inline int linux_write_back(int descriptor) {
    const unsigned write_and_wait = 1 | 2 | 4;
    if (syscall(SYS_sync_file_range, descriptor, (off_t)0, (off_t)0, write_and_wait) == 0) return 0;
    return errno == ENOSYS || errno == EOPNOTSUPP || errno == EINVAL || errno == ESPIPE || errno == EPERM ? 0 : -1;
}

/// When the file's inode was created, which no program can set (statx(2), STATX_BTIME); 0 if the file system does not say.
static inline uint64_t linux_birth_nanoseconds(int descriptor) {
    const int empty_path = 0x1000;
    struct statx status;
    if (syscall(SYS_statx, descriptor, "", empty_path, STATX_BTIME, &status) != 0) return 0;
    return status.stx_mask & STATX_BTIME ? (uint64_t)status.stx_btime.tv_sec * 1000000000 + status.stx_btime.tv_nsec : 0;
}

/// Swaps two names in a directory atomically (renameat2(2), RENAME_EXCHANGE).
static inline int linux_exchange(int directory, const char *first, const char *second) {
    const unsigned exchange = 2;
    return (int)syscall(SYS_renameat2, directory, first, directory, second, exchange);
}

/// Takes the pages of a file that are on the disk out of the system's cache.
static inline void linux_forget_pages(int descriptor) { posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED); }

/// A pipe that no program has which is started (pipe2(2), O_CLOEXEC), also none that is started at this moment.
static inline int linux_pipe(int ends[2]) { return (int)syscall(SYS_pipe2, ends, O_CLOEXEC); }

/// A counter whose reader gets what was added since it read last (eventfd(2)); negative when there can be none.
static inline int linux_event_counter(void) { return eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK); }

/// What one durable write at a time is begun with (io_setup(2)); 0 where the system has none.
static inline uint64_t linux_writing_open(void) {
    aio_context_t context = 0;
    return syscall(SYS_io_setup, 1, &context) == 0 ? context : 0;
}

/// Waits for the write under way (io_destroy(2)).
static inline void linux_writing_close(uint64_t context) { syscall(SYS_io_destroy, (aio_context_t)context); }

/// Begins what `linux_write_durably` does and returns at once (io_submit(2)). The eventfd `bell` counts one up when there
/// is an outcome, which is EAGAIN where something would have had to be waited for. Returns 0 or an errno.
static inline int linux_writing_begin(
    uint64_t context, int descriptor, const void *bytes, size_t count, off_t offset, int bell) {
    const int dsync = 2, nowait = 8;
    struct iocb write = {
        .aio_lio_opcode = IOCB_CMD_PWRITE,
        .aio_fildes = (uint32_t)descriptor,
        .aio_buf = (uint64_t)(uintptr_t)bytes,
        .aio_nbytes = count,
        .aio_offset = offset,
        .aio_rw_flags = dsync | nowait,
        .aio_flags = IOCB_FLAG_RESFD,
        .aio_resfd = (uint32_t)bell,
    };
    struct iocb *writes[] = {&write};
    return syscall(SYS_io_submit, (aio_context_t)context, 1, writes) == 1 ? 0 : errno;
}

/// 1 when the write has ended (io_getevents(2)), which it has when this waits for it; `outcome` is then how many bytes it
/// wrote, or minus an errno. 0 while it is under way, -1 when the system does not say.
static inline int linux_writing_ended(uint64_t context, int waits, int64_t *outcome) {
    struct io_event event;
    struct timespec now = {0, 0};
    long count;
    do {
        count = syscall(SYS_io_getevents, (aio_context_t)context, waits ? 1 : 0, 1, &event, waits ? NULL : &now);
    } while (count < 0 && errno == EINTR);
    if (count == 1) *outcome = event.res;
    return count < 0 ? -1 : (int)count;
}

/// Sleeps while `*word` is `expected`, at most until `deadline` on CLOCK_MONOTONIC (futex(2),
/// FUTEX_WAIT_BITSET); for ever when that is null. Returns 0 or an errno.
static inline int linux_futex_wait(const uint32_t *word, uint32_t expected, const struct timespec *deadline) {
    const int operation = FUTEX_WAIT_BITSET | FUTEX_PRIVATE_FLAG;
    long code = syscall(SYS_futex, word, operation, expected, deadline, NULL, FUTEX_BITSET_MATCH_ANY);
    return code == 0 ? 0 : errno;
}

/// Wakes one thread that sleeps on `word`.
static inline void linux_futex_wake(const uint32_t *word) {
    syscall(SYS_futex, word, FUTEX_WAKE | FUTEX_PRIVATE_FLAG, 1, NULL, NULL, 0);
}

/// What an operator can do about an error of a call on a file; empty where the error says it all.
static inline const char *linux_advice(int error) {
    switch (error) {
    case EACCES:
    case EPERM: return "; give it to the user that this program runs as";
    case EROFS: return "; mount it for writing";
    case ENOTDIR:
    case EEXIST: return "; something else stands where a directory belongs: move it away or name another directory";
    case EISDIR: return "; a directory stands where a file belongs: move it away, and put the file back if there was one";
    case EIO: return "; the disk failed: look into the kernel's log";
    case EMFILE: return "; raise the limit of open files";
    default: return "";
    }
}

#endif

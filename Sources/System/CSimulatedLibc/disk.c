// The disk below the files. The real file stands for the page cache, and this keeps the earlier contents of every block that
// is not durable yet, to put them back when the power fails. Changes of directories are durable at once.
#include "guest.h"

#include <stdio.h>
#include <sys/stat.h>

#define SECTOR_BYTES 512

struct dirty_block {
    struct dirty_block *next;
    off_t offset;
    /// Null beyond the former end of the file.
    char *durable;
};

struct inode {
    struct inode *next;
    uint64_t number;
    off_t reserved;
    /// The end of the last range that was left out when space behind it was preallocated.
    off_t gap_end;
    struct dirty_block *dirty;
    // These two are valid while blocks are dirty. The descriptor is this library's own.
    off_t durable_size;
    int descriptor;
};

static struct inode *inodes;

struct inode *inode_of(uint64_t number) {
    for (struct inode *inode = inodes; inode; inode = inode->next)
        if (inode->number == number) return inode;
    struct inode *inode = calloc(1, sizeof *inode);
    inode->number = number, inode->next = inodes;
    return inodes = inode;
}

static off_t size_of(int descriptor) {
    struct stat status;
    return fstat(descriptor, &status) == 0 ? status.st_size : 0;
}

static int reserve_space(struct inode *inode, int descriptor, off_t end) {
    // The process relies on space that it does not have. Few runs would write far enough to meet the error.
    if (machine.is_disk_full && inode->gap_end > size_of(descriptor)) unsupported("a gap in preallocated space on a full disk");
    if (end <= inode->reserved && !machine.is_thinly_provisioned) return 0;
    if (machine.is_disk_full && end > roundup(size_of(descriptor), BLOCK_BYTES)) return fail(ENOSPC);
    inode->reserved = MAX(inode->reserved, end);
    return 0;
}

int preallocate(struct inode *inode, int descriptor, off_t offset, off_t end) {
    if (offset > MAX(inode->reserved, roundup(size_of(descriptor), BLOCK_BYTES))) inode->gap_end = offset;
    return reserve_space(inode, descriptor, end);
}

bool is_unreadable(struct inode *inode, off_t offset, size_t count) {
    off_t bad = machine.unreadable_block * BLOCK_BYTES;
    return inode->number == machine.unreadable_inode && offset < bad + BLOCK_BYTES && bad < offset + (off_t)count;
}

static void mark_dirty(struct inode *inode, off_t offset) {
    for (struct dirty_block *block = inode->dirty; block; block = block->next)
        if (block->offset == offset) return;
    struct dirty_block *block = malloc(sizeof *block);
    *block = (struct dirty_block){inode->dirty, offset, offset < inode->durable_size ? calloc(1, BLOCK_BYTES) : NULL};
    if (block->durable) KERNEL(pread64, inode->descriptor, (long)block->durable, BLOCK_BYTES, offset);
    inode->dirty = block;
}

int prepare_write(struct inode *inode, int descriptor, off_t offset, size_t count) {
    if (count == 0) return 0;
    if (reserve_space(inode, descriptor, offset + count) != 0) return -1;
    if (is_unreadable(inode, offset, count)) machine.unreadable_inode = 0, emit(SIM_REWRITTEN, 0, 0);
    if (!inode->dirty) {
        char path[32];
        snprintf(path, sizeof path, "/proc/self/fd/%d", descriptor);
        inode->descriptor = KERNEL(openat, AT_FDCWD, (long)path, O_RDWR | O_CLOEXEC);
        inode->durable_size = size_of(descriptor);
    }
    for (off_t at = offset - offset % BLOCK_BYTES; at < offset + (off_t)count; at += BLOCK_BYTES) mark_dirty(inode, at);
    return 0;
}

void make_durable(struct inode *inode, off_t offset, off_t end) {
    if (!inode->dirty) return;
    for (struct dirty_block **link = &inode->dirty, *block; (block = *link);) {
        if (block->offset + BLOCK_BYTES <= offset || end <= block->offset) {
            link = &block->next;
            continue;
        }
        *link = block->next;
        free(block->durable);
        free(block);
    }
    inode->durable_size = MAX(inode->durable_size, end);
    if (!inode->dirty) KERNEL(close, inode->descriptor);
}

/// Each file loses all of its dirty sectors, or a random half of them.
void lose_power(void) {
    static const char zeros[BLOCK_BYTES];
    for (struct inode *inode = inodes; inode; inode = inode->next) {
        if (!inode->dirty) continue;
        off_t size = size_of(inode->descriptor);
        bool loses_all = random_below(2);
        for (struct dirty_block *block = inode->dirty; block; block = block->next) {
            const char *durable = block->durable ? block->durable : zeros;
            for (int at = 0; at < BLOCK_BYTES; at += SECTOR_BYTES)
                if (loses_all || random_below(2))
                    KERNEL(pwrite64, inode->descriptor, (long)(durable + at), SECTOR_BYTES, block->offset + at);
        }
        KERNEL(ftruncate, inode->descriptor, loses_all ? MIN(size, inode->durable_size) : size);
    }
}

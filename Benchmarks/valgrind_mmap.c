// Preloaded by callgrind.py. Valgrind refuses a mapping beyond its small address space with EINVAL, where the kernel
// would return ENOMEM. Only after ENOMEM does the store retry with a smaller map.
#define _GNU_SOURCE
#include <errno.h>
#include <sys/syscall.h>
#include <unistd.h>

void *mmap(void *address, size_t length, int protection, int flags, int file, off_t offset) {
    if (length > 16UL << 30) {
        errno = ENOMEM;
        return (void *)-1;
    }
    return (void *)syscall(SYS_mmap, address, length, protection, flags, file, offset);
}

void *mmap64(void *, size_t, int, int, int, off_t) __attribute__((alias("mmap")));

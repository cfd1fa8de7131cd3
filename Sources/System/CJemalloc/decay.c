#include "CJemalloc.h"

#include <jemalloc/jemalloc.h>
#include <stdio.h>
#include <sys/types.h>

void jemalloc_keep_freed_pages(long milliseconds) {
    unsigned arenas = 0;
    size_t size = sizeof arenas;
    if (mallctl("opt.narenas", &arenas, &size, NULL, 0) != 0) return;
    ssize_t decay = milliseconds;
    for (unsigned arena = 0; arena < arenas; arena++) {
        char name[48];
        snprintf(name, sizeof name, "arena.%u.dirty_decay_ms", arena);
        // This fails only for an arena that no thread uses.
        mallctl(name, NULL, NULL, &decay, sizeof decay);
    }
}

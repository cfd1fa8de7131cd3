// jemalloc's functions are malloc, free and the others of that name: to link it is to use it. A write takes a tenth less
// CPU than with glibc's, for which what one thread makes and another frees is the slow case.

/// What jemalloc reads when the process starts. A pool for each thread would keep freed memory from the others, and what is
/// kept for ten seconds, as it would be, is a quarter of a small server's memory.
extern const char *malloc_conf;

/// Changes how long freed pages are kept for reuse before they are returned to the kernel.
void jemalloc_keep_freed_pages(long milliseconds);

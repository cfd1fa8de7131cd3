// Declarations that the files of this library share. docs/internals/simulator.md explains the design.
//
// Only one thread of a guest runs at a time, so nothing here needs a lock. The library is C because it runs below Swift's
// runtime and the allocator, and before either is initialized.
#pragma once
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "protocol.h"

#pragma GCC visibility push(hidden)

#define NEVER UINT64_MAX
#define SECOND 1000000000ull
#define MILLISECOND 1000000ull

static inline int fail(int error) {
    errno = error;
    return -1;
}

// system_calls.c
long kernel_call(long number, const long arguments[6]);
/// Calls the real kernel. Returns -1 and sets errno after a failure.
#define KERNEL(name, ...) kernel_call(SYS_##name, (const long[6]){__VA_ARGS__})

// control.c
struct bytes {
    char *start;
    size_t count, capacity;
};
extern struct sim_machine machine;
void bytes_append(struct bytes *bytes, const void *more, size_t count);
void bytes_drop(struct bytes *bytes, size_t count);
void emit(sim_kind kind, uint64_t socket, uint64_t a);
void emit_bytes(sim_kind kind, uint64_t socket, const void *payload, size_t count);
void flush_outputs(void);
void await_turn(uint64_t deadline);
_Noreturn void end_process(void);
_Noreturn void unsupported(const char *what);

// clock.c
extern uint64_t now;
uint64_t nanoseconds(const struct timespec *time);
uint64_t deadline_at(clockid_t clock, const struct timespec *time);
uint64_t deadline_after(const struct timespec *time);

// threads.c
typedef bool (*condition)(void *subject);
/// Runs other threads until the condition holds. Returns false at the deadline.
bool wait_until(condition holds, void *subject, uint64_t deadline);
/// Runs other threads until `wake` names the address. Returns false at the deadline.
bool wait_at(const void *address, uint64_t deadline);
int wake(const void *address, int limit);
void sleep_until(uint64_t deadline);
void maybe_preempt(void);
int thread_id(void);

// locks.c
long futex_call(uint32_t *word, int operation, uint32_t value, const struct timespec *time);

// random.c
void seed_random(uint64_t seed);
uint64_t random_below(uint64_t bound);

// process.c
void deliver_signal(int signal);
bool describes_machine(const char *path);
int open_description(const char *path);

// descriptors.c
struct object;
struct operations {
    ssize_t (*read)(struct object *, void *bytes, size_t count);
    ssize_t (*write)(struct object *, const void *bytes, size_t count);
    /// The EPOLL flags that hold now.
    uint32_t (*events)(struct object *);
    void (*close)(struct object *);
};
/// The first member of whatever a simulated descriptor refers to.
struct object {
    const struct operations *operations;
    int references;
    bool is_nonblocking;
    /// Counts changes, for edge-triggered polling.
    uint64_t changes;
};
#define MAX_DESCRIPTORS 1024
extern struct object *objects[MAX_DESCRIPTORS];
void *attach(int descriptor, const struct operations *operations, size_t size);
int new_descriptor(const struct operations *operations, size_t size, int flags);
/// Null unless the descriptor is simulated and, if `operations` is given, of that kind.
void *object_of(int descriptor, const struct operations *operations);
bool await_events(struct object *object, uint32_t events, uint64_t timeout);

// counters.c
uint64_t next_timer(void);
void count_up(int descriptor);

// polling.c
void stop_polling(int descriptor);

// sockets.c
void on_socket_message(const struct sim_message *message, const void *payload);

// disk.c
#define BLOCK_BYTES 4096
struct inode;
struct inode *inode_of(uint64_t number);
int prepare_write(struct inode *inode, int descriptor, off_t offset, size_t count);
int preallocate(struct inode *inode, int descriptor, off_t offset, off_t end);
void make_durable(struct inode *inode, off_t offset, off_t end);
bool is_unreadable(struct inode *inode, off_t offset, size_t count);
void lose_power(void);

// files.c
extern bool next_sync_fails;
bool is_disk_busy(void);
/// Completes the asynchronous writes that are due, and returns when the next one is.
uint64_t complete_writes(void);
long file_call(long number, const long arguments[6]);

#pragma GCC visibility pop

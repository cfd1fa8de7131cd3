// The scheduler. One thread runs at a time, and the seed chooses the next whenever it waits.
//
// All threads run as coroutines on the process's first kernel thread, because switching in the kernel costs more than most of
// what a thread does between two waits. Each keeps the stack and the thread-local storage that libc has made for it.
#include "guest.h"

#include <dlfcn.h>
#include <linux/futex.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdatomic.h>
#include <sys/auxv.h>

#if defined(__x86_64__)
#include <asm/hwcap2.h>
#include <asm/prctl.h>
#endif

#define MAX_THREADS 2048

struct thread {
    pthread_t handle;
    void *(*body)(void *);
    /// The argument of the body, and then its result.
    void *value;
    /// The kernel clears this when the kernel thread that has set up the stack is gone.
    _Atomic uint32_t is_starting;
    // Where the thread continues.
    jmp_buf registers;
    void *thread_pointer;
    bool has_finished;
    // What the thread waits for. It can run when the condition holds or the deadline has come.
    condition holds;
    void *subject;
    uint64_t deadline;
    const void *address;
    /// Until then it gets no CPU, even if it could run.
    uint64_t descheduled_until;
};

static struct thread threads[MAX_THREADS];
static int thread_count = 1;
static struct thread *current = threads;

int thread_id(void) { return getpid() + (int)(current - threads); }

static void set_thread_pointer(void *pointer) {
#if defined(__x86_64__)
    if (getauxval(AT_HWCAP2) & HWCAP2_FSGSBASE)
        __asm__ volatile("wrfsbase %0" : : "r"(pointer) : "memory");
    else
        KERNEL(arch_prctl, ARCH_SET_FS, (long)pointer);
#elif defined(__aarch64__)
    __asm__ volatile("msr tpidr_el0, %0" : : "r"(pointer) : "memory");
#endif
}

static void switch_threads(struct thread *self, struct thread *next) {
    self->thread_pointer = __builtin_thread_pointer();
    if (_setjmp(self->registers) != 0) return;
    set_thread_pointer(next->thread_pointer);
    _longjmp(next->registers, 1);
}

static struct thread *choose(void) {
    static struct thread *runnable[MAX_THREADS];
    for (;;) {
        uint64_t deadline = complete_writes();
        int count = 0;
        for (struct thread *thread = threads; thread < threads + thread_count; thread++) {
            if (now < thread->descheduled_until) {
                deadline = MIN(deadline, thread->descheduled_until);
                continue;
            }
            if (thread->deadline <= now || (thread->holds && thread->holds(thread->subject))) runnable[count++] = thread;
            deadline = MIN(deadline, thread->deadline);
        }
        if (count > 0) {
            struct thread *next = runnable[random_below(count)];
            if (!machine.is_cpu_busy || random_below(4) != 0) return next;
            next->descheduled_until = now + random_below(20 * MILLISECOND);
            continue;
        }
        uint64_t timer = next_timer();
        await_turn(MIN(deadline, timer));
    }
}

bool wait_until(condition holds, void *subject, uint64_t deadline) {
    if (holds && holds(subject)) return true;
    int saved_errno = errno;
    struct thread *self = current;
    self->holds = holds, self->subject = subject, self->deadline = deadline;
    struct thread *next = current = choose();
    if (next != self) switch_threads(self, next);
    errno = saved_errno;
    return holds && holds(subject);
}

void sleep_until(uint64_t deadline) { wait_until(NULL, NULL, deadline); }

static bool is_woken(void *thread) { return !((struct thread *)thread)->address; }

bool wait_at(const void *address, uint64_t deadline) {
    current->address = address;
    bool woken = wait_until(is_woken, current, deadline);
    current->address = NULL;
    return woken;
}

int wake(const void *address, int limit) {
    int count = 0;
    for (struct thread *thread = threads; thread < threads + thread_count && count < limit; thread++)
        if (thread->address == address) thread->address = NULL, count++;
    return count;
}

/// Called where a thread has just made work for another. Now and then it loses its CPU for some milliseconds.
void maybe_preempt(void) {
    if (machine.is_cpu_busy || random_below(16) == 0) sleep_until(now + (random_below(16) == 0 ? random_below(20 * MILLISECOND) : 0));
}

/// Time passes, in case the caller spins until a sleeping thread has done something.
int sched_yield(void) {
    now += 1000;
    sleep_until(now);
    return 0;
}

/// Never returns to libc, which would end the kernel thread that all threads share.
void pthread_exit(void *result) {
    current->value = result;
    current->has_finished = true;
    for (;;) sleep_until(NEVER);
}

/// The new kernel thread records where the coroutine begins, and exits without libc's cleanup, which would free its stack.
static void *run(void *argument) {
    struct thread *self = argument;
    self->thread_pointer = __builtin_thread_pointer();
    if (_setjmp(self->registers) == 0) {
        KERNEL(set_tid_address, (long)&self->is_starting);
        KERNEL(exit, 0);
    }
    pthread_exit(current->body(current->value));
}

int pthread_create(pthread_t *handle, const pthread_attr_t *attributes, void *(*body)(void *), void *argument) {
    static typeof(pthread_create) *create;
    if (!create) create = dlsym(RTLD_NEXT, "pthread_create");
    if (thread_count == MAX_THREADS) unsupported("this many threads");
    struct thread *thread = &threads[thread_count];
    thread->body = body, thread->value = argument, thread->is_starting = 1;
    int error = create(&thread->handle, attributes, run, thread);
    if (error != 0) return error;
    while (thread->is_starting) KERNEL(futex, (long)&thread->is_starting, FUTEX_WAIT, 1);
    *handle = thread->handle, thread_count++;
    return 0;
}

static bool has_finished(void *thread) { return ((struct thread *)thread)->has_finished; }

int pthread_join(pthread_t handle, void **result) {
    for (struct thread *thread = threads; thread < threads + thread_count; thread++) {
        if (!pthread_equal(thread->handle, handle)) continue;
        wait_until(has_finished, thread, NEVER);
        if (result) *result = thread->value;
        return 0;
    }
    return ESRCH;
}

// What the simulator needs to start guests, and Swift's Glibc module leaves out.
#pragma once
#include <linux/memfd.h>
#include <signal.h>
#include <stdint.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

/// Gives child processes the same addresses in every run. The order of a hash table can depend on them.
static inline int sim_fix_addresses(void) { return personality(ADDR_NO_RANDOMIZE) != -1; }

/// A file in memory that ends with this process. Returns its descriptor, or -1.
static inline int sim_create_memory_file(const char *name) {
    extern int memfd_create(const char *name, unsigned flags);
    return memfd_create(name, MFD_CLOEXEC);
}

static inline void sim_on_alarm(int signal) {}

/// Makes a system call that is blocked at that time fail with EINTR. A later call replaces the time.
static inline void sim_interrupt_after(unsigned seconds) {
    sigaction(SIGALRM, &(struct sigaction){.sa_handler = sim_on_alarm}, 0);
    alarm(seconds);
}

/// Lets this process wait for the guests of a run that has ended.
static inline void sim_adopt_orphans(void) { prctl(PR_SET_CHILD_SUBREAPER, 1); }

/// Binds this process and its children to one of the permitted CPUs. Only one thread of a run is ever runnable, and waking
/// it on another CPU costs several times as much.
static inline void sim_use_one_cpu(int index) {
    uint64_t permitted[16] = {0}, chosen[16] = {0};
    int cpus[1024], count = 0;
    syscall(SYS_sched_getaffinity, 0, sizeof permitted, permitted);
    for (int cpu = 0; cpu < 1024; cpu++)
        if (permitted[cpu / 64] >> cpu % 64 & 1) cpus[count++] = cpu;
    if (count == 0) return;
    chosen[cpus[index % count] / 64] = (uint64_t)1 << cpus[index % count] % 64;
    syscall(SYS_sched_setaffinity, 0, sizeof chosen, chosen);
}

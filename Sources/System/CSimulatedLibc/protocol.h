// The messages between the simulator and a guest, which is a process that has this library preloaded.
//
// The two take turns. The simulator sends inputs and then SIM_RUN. The guest runs until all its threads wait, and replies
// with its outputs and then SIM_IDLE. Times are nanoseconds since the start of the run.
#pragma once
#include <stdint.h>

/// The guest's ends of the two pipes.
#define SIM_INPUT_PIPE 3
#define SIM_OUTPUT_PIPE 4

/// An address is an IPv4 address shifted left by 16 bits with a port, or the hash of a Unix socket's name with this bit.
static const uint64_t SIM_UNIX_ADDRESS = (uint64_t)1 << 63;
/// The simulator numbers accepted sockets from here, and the guest numbers the others from 1.
static const uint64_t SIM_FIRST_ACCEPTED = (uint64_t)1 << 32;
/// 2027-01-01 in nanoseconds since 1970: what a correct wall clock shows at the start of a run.
static const uint64_t SIM_EPOCH = 1798761600ull * 1000000000;

typedef enum sim_kind : uint32_t {
    // To the guest.
    SIM_RUN,        // a: the time
    SIM_MACHINE,    // payload: struct sim_machine
    SIM_SEED,       // a: the seed of all choices and random bytes
    SIM_SIGNAL,     // a: the signal
    SIM_KILL,       // a: 1 if the power fails, which loses writes that are not durable
    SIM_FAIL_SYNC,  // the next fsync or durable write fails with EIO
    SIM_CONNECTED,  // socket; a: its local address
    SIM_ACCEPTED,   // socket: the listener; a: the new socket; b: the peer's address
    SIM_FAILED,     // socket; a: the errno
    SIM_RETRANSMITTING,  // socket; a: 1 while TCP waits for the acknowledgment of a retransmission
    // In both directions.
    SIM_DATA,       // socket; payload: the bytes
    SIM_END,        // socket: no more data follows
    SIM_CONSUMED,   // socket; a: bytes that the receiver has read, which reopen the sender's window
    // From the guest.
    SIM_IDLE,       // a: its next deadline; b: 1 while it waits for its disk
    SIM_LISTEN,     // socket; a: the address
    SIM_CONNECT,    // socket; a: the address
    SIM_PAIR,       // socket; a: the other socket of a socketpair
    SIM_TIMEOUT,    // socket; a: TCP_USER_TIMEOUT in milliseconds
    SIM_KEEPALIVE,  // socket; a: TCP_KEEPIDLE in seconds, if SO_KEEPALIVE is set already
    SIM_CLOSE,      // socket; a: 1 if unread data makes it a reset, 2 if SO_LINGER does
    SIM_PRINTED,    // payload: what was written to stdout or stderr
    SIM_REWRITTEN,  // the unreadable block has been overwritten
    SIM_REMOVED,    // payload: the former path of a file that was deleted or renamed
    SIM_EXEC,       // the process replaces itself with a new one
} sim_kind;

struct sim_message {
    sim_kind kind;
    /// The size of the payload that follows.
    uint32_t length;
    uint64_t socket, a, b;
};

/// The properties of a guest's machine. Faults change them while it runs.
struct sim_machine {
    uint64_t ip, cores;
    /// How much a socket sends before its peer has read any of it.
    uint64_t window_bytes;
    int64_t wall_clock_error;
    /// The longest time that an fsync takes.
    uint64_t sync_nanoseconds;
    /// The birth time of every file, in seconds. It changes when the files are copied, but not in a snapshot of the disk.
    uint64_t generation;
    /// Reading this 4 KiB block fails with EIO. The inode is 0 if there is none.
    uint64_t unreadable_inode, unreadable_block;
    _Bool is_disk_full, is_output_blocked;
    /// Whether a full disk still reports free space, and grants reservations that it does not honor.
    _Bool is_thinly_provisioned;
    /// Whether other programs compete for the CPUs, so that a thread often waits for some milliseconds.
    _Bool is_cpu_busy;
    /// Whether the file system is one on which the server uses RWF_DSYNC and asynchronous writes.
    _Bool has_durable_writes;
};

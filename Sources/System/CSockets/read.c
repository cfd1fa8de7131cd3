// `read` for the whole program, which does what the C library's does, but never answers EINVAL for a socket.
//
// SwiftNIO ends the process by a read that answers EINVAL, which it takes for a mistake of its own. Linux answers it for a
// connection that has timed out while a route threw its packets away (`ip route add blackhole`): the route's error, which is
// EINVAL there, stands in place of the time-out (tcp_write_err in net/ipv4/tcp_timer.c). A program's own `read`
// goes before the C library's in every linker, and costs nothing where a read succeeds. ThreadSanitizer keeps its own, by
// which it knows what one thread tells another through a descriptor.
//
// The libraries must not replace `read`, so they use `SocketErrorHandler`, which costs a system call for every read.
#if defined(__linux__) && !__has_feature(thread_sanitizer)
#define _GNU_SOURCE
#include <errno.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#if defined(__GLIBC__)
// The C library's own, by its other name.
extern ssize_t __read(int descriptor, void *bytes, size_t count);
#else
static ssize_t __read(int descriptor, void *bytes, size_t count) {
    return syscall(SYS_read, descriptor, bytes, count);
}
#endif

ssize_t read(int descriptor, void *bytes, size_t count) {
    ssize_t result = __read(descriptor, bytes, count);
    if (__builtin_expect(result == -1 && errno == EINVAL, 0)) {
        int type;
        socklen_t size = sizeof type;
        errno = getsockopt(descriptor, SOL_SOCKET, SO_TYPE, &type, &size) == 0 ? ETIMEDOUT : EINVAL;
    }
    return result;
}
#endif

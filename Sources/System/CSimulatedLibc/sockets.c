// TCP over IPv4, and Unix stream sockets. The simulator carries the bytes, so no socket reaches the real network.
// A UDP socket can be bound, and never receives anything.
#include "guest.h"

#include <dlfcn.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#define BACKLOG 256

enum state { UNCONNECTED, LISTENING, CONNECTING, CONNECTED, BROKEN };

struct socket {
    struct object object;
    struct socket *next;
    uint64_t id, local, remote;
    int family, type, error;
    enum state state;
    bool has_input_ended, has_output_ended, keeps_alive, is_retransmitting, aborts;
    /// The received bytes. For a listener, the descriptors that wait to be accepted.
    struct bytes received;
    /// Bytes that were sent and that the peer has not read, and bytes that were read without telling the peer yet.
    uint64_t in_flight, consumed;
    uint64_t receive_timeout, send_timeout;
};

static struct socket *sockets;

static uint32_t socket_events(struct object *object) {
    struct socket *self = (struct socket *)object;
    uint32_t events = (self->received.count > 0 ? EPOLLIN : 0) | (self->error ? EPOLLERR : 0);
    if (self->state == BROKEN) return events | EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLHUP;
    if (self->has_input_ended) events |= EPOLLIN | EPOLLRDHUP | (self->has_output_ended ? EPOLLHUP : 0);
    return self->state == CONNECTED && self->in_flight < machine.window_bytes ? events | EPOLLOUT : events;
}

static int take_error(struct socket *self) {
    int error = self->error;
    self->error = 0;
    return error;
}

static ssize_t socket_read(struct object *object, void *bytes, size_t count) {
    struct socket *self = (struct socket *)object;
    if (!await_events(object, EPOLLIN, self->receive_timeout)) return fail(EAGAIN);
    if (self->received.count == 0) return self->error ? fail(take_error(self)) : 0;
    count = MIN(count, self->received.count);
    memcpy(bytes, self->received.start, count);
    bytes_drop(&self->received, count);
    self->consumed += count;
    if (self->consumed >= machine.window_bytes / 2) emit(SIM_CONSUMED, self->id, self->consumed), self->consumed = 0;
    return count;
}

static ssize_t socket_write(struct object *object, const void *bytes, size_t count) {
    struct socket *self = (struct socket *)object;
    if (self->state == UNCONNECTED) return fail(ENOTCONN);
    if (!await_events(object, EPOLLOUT, self->send_timeout)) return fail(EAGAIN);
    if (self->state == BROKEN || self->has_output_ended) return fail(self->error ? take_error(self) : EPIPE);
    count = MIN(count, machine.window_bytes - self->in_flight);
    self->in_flight += count;
    emit_bytes(SIM_DATA, self->id, bytes, count);
    maybe_preempt();
    return count;
}

static void socket_close(struct object *object) {
    struct socket *self = (struct socket *)object, **link = &sockets;
    while (*link != self) link = &(*link)->next;
    *link = self->next;
    for (size_t offset = 0; self->state == LISTENING && offset < self->received.count; offset += sizeof(int))
        close(*(int *)(self->received.start + offset));
    emit(SIM_CLOSE, self->id, self->aborts ? 2 : self->received.count > 0);
}

static const struct operations socket_operations = {socket_read, socket_write, socket_events, socket_close};

#define FIND_SOCKET(self, descriptor)                                \
    struct socket *self = object_of(descriptor, &socket_operations); \
    if (!self) return fail(ENOTSOCK)

int socket(int family, int type, int protocol) {
    static uint64_t last_id;
    if (family != AF_INET && family != AF_UNIX) return fail(EAFNOSUPPORT);
    int descriptor = new_descriptor(&socket_operations, sizeof(struct socket), type);
    FIND_SOCKET(self, descriptor);
    self->id = ++last_id, self->family = family, self->type = type & ~(SOCK_NONBLOCK | SOCK_CLOEXEC);
    self->next = sockets;
    sockets = self;
    return descriptor;
}

int socketpair(int family, int type, int protocol, int ends[2]) {
    FIND_SOCKET(first, ends[0] = socket(family, type, protocol));
    FIND_SOCKET(second, ends[1] = socket(family, type, protocol));
    first->state = second->state = CONNECTED;
    emit(SIM_PAIR, first->id, second->id);
    return 0;
}

static void on_accepted(struct socket *listener, uint64_t id, uint64_t peer) {
    if (listener->received.count >= BACKLOG * sizeof(int)) return emit(SIM_CLOSE, id, 1);
    int descriptor = socket(listener->family, SOCK_STREAM, 0);
    struct socket *self = object_of(descriptor, NULL);
    self->id = id, self->state = CONNECTED, self->remote = peer;
    self->local = listener->local >> 16 ? listener->local : machine.ip << 16 | listener->local;
    bytes_append(&listener->received, &descriptor, sizeof descriptor);
}

void on_socket_message(const struct sim_message *message, const void *payload) {
    struct socket *self = sockets;
    while (self && self->id != message->socket) self = self->next;
    if (!self) return;
    if (message->kind == SIM_RETRANSMITTING) return (void)(self->is_retransmitting = message->a);
    self->object.changes++;
    switch (message->kind) {
    case SIM_CONNECTED: self->state = CONNECTED, self->local = message->a; break;
    case SIM_ACCEPTED: on_accepted(self, message->a, message->b); break;
    case SIM_FAILED: self->state = BROKEN, self->error = message->a; break;
    case SIM_DATA: bytes_append(&self->received, payload, message->length); break;
    case SIM_END: self->has_input_ended = true; break;
    case SIM_CONSUMED: self->in_flight -= message->a; break;
    default: unsupported("this message");
    }
}

static uint64_t encode_address(__CONST_SOCKADDR_ARG address, socklen_t size) {
    const struct sockaddr_in *internet = address.__sockaddr_in__;
    if (internet->sin_family == AF_INET) return (uint64_t)ntohl(internet->sin_addr.s_addr) << 16 | ntohs(internet->sin_port);
    uint64_t hash = 0;
    for (socklen_t index = 0; index < size; index++) hash = hash * 1000003 + ((const uint8_t *)internet)[index];
    return hash | SIM_UNIX_ADDRESS;
}

static int decode_address(struct socket *self, uint64_t address, __SOCKADDR_ARG result, socklen_t *size) {
    if (!result.__sockaddr__) return 0;
    struct sockaddr_in decoded = {.sin_family = self->family};
    if (self->family == AF_INET) decoded.sin_port = htons(address), decoded.sin_addr.s_addr = htonl(address >> 16);
    memcpy(result.__sockaddr__, &decoded, MIN(*size, sizeof decoded));
    *size = self->family == AF_INET ? sizeof decoded : sizeof(sa_family_t);
    return 0;
}

int getsockname(int descriptor, __SOCKADDR_ARG address, socklen_t *size) {
    FIND_SOCKET(self, descriptor);
    return decode_address(self, self->local, address, size);
}

int getpeername(int descriptor, __SOCKADDR_ARG address, socklen_t *size) {
    FIND_SOCKET(self, descriptor);
    return self->state == CONNECTED ? decode_address(self, self->remote, address, size) : fail(ENOTCONN);
}

int bind(int descriptor, __CONST_SOCKADDR_ARG address, socklen_t size) {
    FIND_SOCKET(self, descriptor);
    uint64_t local = encode_address(address, size), ip = local >> 16;
    if (self->family == AF_INET && ip != INADDR_ANY && ip != INADDR_LOOPBACK && ip != machine.ip) return fail(EADDRNOTAVAIL);
    for (struct socket *other = sockets; other; other = other->next)
        if (other->state == LISTENING && other->local == local && other->type == self->type) return fail(EADDRINUSE);
    self->local = local;
    return 0;
}

int listen(int descriptor, int backlog) {
    FIND_SOCKET(self, descriptor);
    self->state = LISTENING;
    emit(SIM_LISTEN, self->id, self->local);
    return 0;
}

int accept4(int descriptor, __SOCKADDR_ARG address, socklen_t *size, int flags) {
    FIND_SOCKET(self, descriptor);
    if (!await_events(&self->object, EPOLLIN, self->receive_timeout)) return fail(EAGAIN);
    if (self->received.count == 0) return fail(EINVAL);
    int accepted = *(int *)self->received.start;
    bytes_drop(&self->received, sizeof accepted);
    fcntl(accepted, F_SETFL, flags & SOCK_NONBLOCK);
    getpeername(accepted, address, size);
    return accepted;
}

int accept(int descriptor, __SOCKADDR_ARG address, socklen_t *size) { return accept4(descriptor, address, size, 0); }

int connect(int descriptor, __CONST_SOCKADDR_ARG address, socklen_t size) {
    FIND_SOCKET(self, descriptor);
    if (self->type != SOCK_STREAM) return fail(ENETUNREACH);
    self->state = CONNECTING, self->remote = encode_address(address, size);
    emit(SIM_CONNECT, self->id, self->remote);
    if (!await_events(&self->object, EPOLLOUT, self->send_timeout)) return fail(EINPROGRESS);
    return self->error ? fail(take_error(self)) : 0;
}

int shutdown(int descriptor, int how) {
    FIND_SOCKET(self, descriptor);
    if (self->state != CONNECTED && self->state != LISTENING) return fail(ENOTCONN);
    if (how != SHUT_WR) self->has_input_ended = true;
    if (how != SHUT_RD) self->has_output_ended = true, emit(SIM_END, self->id, 0);
    return 0;
}

ssize_t send(int descriptor, const void *bytes, size_t count, int flags) {
    FIND_SOCKET(self, descriptor);
    if (flags & MSG_DONTWAIT && !(socket_events(&self->object) & EPOLLOUT)) return fail(EAGAIN);
    return socket_write(&self->object, bytes, count);
}

ssize_t recv(int descriptor, void *bytes, size_t count, int flags) {
    FIND_SOCKET(self, descriptor);
    if (flags & ~MSG_DONTWAIT) unsupported("these flags of recv");
    if (flags && !(socket_events(&self->object) & EPOLLIN)) return fail(EAGAIN);
    return socket_read(&self->object, bytes, count);
}

int setsockopt(int descriptor, int level, int name, const void *value, socklen_t size) {
    FIND_SOCKET(self, descriptor);
    if (level == IPPROTO_TCP && name == TCP_USER_TIMEOUT) emit(SIM_TIMEOUT, self->id, *(const int *)value);
    if (level == SOL_SOCKET && name == SO_LINGER) {
        const struct linger *linger = value;
        self->aborts = linger->l_onoff && linger->l_linger == 0;
    }
    if (level == SOL_SOCKET && name == SO_KEEPALIVE) self->keeps_alive = *(const int *)value != 0;
    if (level == IPPROTO_TCP && name == TCP_KEEPIDLE && self->keeps_alive) emit(SIM_KEEPALIVE, self->id, *(const int *)value);
    if (level == SOL_SOCKET && (name == SO_RCVTIMEO || name == SO_SNDTIMEO)) {
        const struct timeval *time = value;
        *(name == SO_RCVTIMEO ? &self->receive_timeout : &self->send_timeout) = time->tv_sec * SECOND + time->tv_usec * 1000;
    }
    return 0;
}

int getsockopt(int descriptor, int level, int name, void *value, socklen_t *size) {
    FIND_SOCKET(self, descriptor);
    memset(value, 0, *size);
    if (level == IPPROTO_TCP && name == TCP_INFO) ((struct tcp_info *)value)->tcpi_retransmits = self->is_retransmitting;
    if (level != SOL_SOCKET) return 0;
    if (name == SO_ERROR) *(int *)value = take_error(self);
    if (name == SO_TYPE) *(int *)value = self->type;
    if (name == SO_DOMAIN) *(int *)value = self->family;
    if (name == SO_PEERCRED) *(struct ucred *)value = (struct ucred){getpid() + 1, geteuid(), getegid()};
    return 0;
}

/// Only `localhost` and numeric addresses resolve, so that no query leaves the simulation.
int getaddrinfo(const char *host, const char *service, const struct addrinfo *hints, struct addrinfo **result) {
    typeof(getaddrinfo) *resolve = dlsym(RTLD_NEXT, "getaddrinfo");
    struct addrinfo numeric = hints ? *hints : (struct addrinfo){0};
    numeric.ai_flags = (numeric.ai_flags | AI_NUMERICHOST) & ~AI_ADDRCONFIG;
    return resolve(host && strcmp(host, "localhost") == 0 ? "127.0.0.1" : host, service, &numeric, result);
}

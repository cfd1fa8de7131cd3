import Glibc
import Synchronization

/// Carries `synod leave` to the member that runs in a data directory, whatever ports that member has open.
///
/// The socket is named and protected like that of `LocalBackups`, which cannot take requests because it starts to
/// send at once. The client sends one byte. The member answers with `success` or a reason, and closes the connection.
package final class LeaveSocket: Sendable {
    private static let service: String = "leave"
    private static let request = UInt8(ascii: "L")
    private static let success: String = "left"
    private static let clientTimeoutSeconds: Int = 60

    private let place: LocalBackups.Place
    private let listener: Int32
    private let isStopping: Atomic<Bool> = Atomic(false)

    /// Nil if the system provides no such socket.
    init?(directory: String) {
        guard let place = LocalBackups.Place(directory, service: Self.service),
            let listener = place.socket({ bind($0, $1, $2) == 0 && listen($0, 8) == 0 })
        else { return nil }
        self.place = place
        self.listener = listener
    }

    deinit { close(listener) }

    /// Until `stop`.
    func run(_ report: Reporter, leave: () throws -> Void) {
        while !isStopping.load(ordering: .acquiring) {
            let client: Int32 = accept(listener, nil, nil)
            guard client >= 0 else {
                // The process may have no descriptor left.
                if !isStopping.load(ordering: .acquiring) { pause(.milliseconds(100)) }
                continue
            }
            defer { close(client) }
            _ = fcntl(client, F_SETFD, FD_CLOEXEC)
            guard place.trusts(client), Self.isWaitingToLeave(client) else { continue }
            let action: String = "audit: leave the cluster by a local administrator over the local socket"
            var answer: String = Self.success
            do {
                try leave()
                report(.info, "\(action): succeeded")
            } catch {
                answer = "\(error)"
                report(.warning, "\(action): failed: \(answer, as: "error")")
            }
            _ = send(client, answer, answer.utf8.count, Int32(MSG_NOSIGNAL))
        }
    }

    func stop() {
        isStopping.store(true, ordering: .releasing)
        shutdown(listener, Int32(SHUT_RDWR))
    }

    /// False also if the client has given up, as it does while the member is frozen.
    private static func isWaitingToLeave(_ client: Int32) -> Bool {
        limitWaiting(on: client, seconds: 5)
        var byte: UInt8 = 0
        guard recv(client, &byte, 1, 0) == 1, byte == request else { return false }
        return recv(client, &byte, 1, Int32(MSG_DONTWAIT)) < 0 && errno == EAGAIN
    }

    private static func limitWaiting(on socket: Int32, seconds: Int) {
        var limit: timeval = timeval(tv_sec: seconds, tv_usec: 0)
        for option: Int32 in [SO_SNDTIMEO, SO_RCVTIMEO] {
            setsockopt(socket, SOL_SOCKET, option, &limit, socklen_t(MemoryLayout<timeval>.size))
        }
    }

    /// Makes the member in `directory` leave its cluster, or throws a `ServerError` that says why it has not.
    package static func leave(directory: String) throws {
        guard let place = LocalBackups.Place(directory, service: service) else {
            throw ServerError(.failed, "cannot read \(directory): \(String(cString: strerror(errno)))")
        }
        let connected: Int32? = place.socket { socket, address, length in
            limitWaiting(on: socket, seconds: clientTimeoutSeconds)
            return connect(socket, address, length) == 0 && place.trusts(socket)
        }
        guard let member = connected else {
            throw ServerError(
                .failed,
                "no member is running in \(directory), or it has not joined a cluster yet. "
                    + "Start the member, or remove it through another one, for example with etcdctl member "
                    + "remove. For a Consul server, name the subdirectory synod of its data_dir")
        }
        defer { close(member) }
        var bytes: [UInt8] = [UInt8](repeating: request, count: 4096)
        _ = send(member, bytes, 1, Int32(MSG_NOSIGNAL))
        var count: Int
        var received: [UInt8] = []
        repeat {
            count = recv(member, &bytes, bytes.count, 0)
            if count > 0 { received += bytes[..<count] }
        } while count > 0 ? received.count < bytes.count : count < 0 && errno == EINTR
        guard !received.isEmpty else {
            let cause: String =
                count < 0 && errno == EAGAIN
                ? "did not respond within \(clientTimeoutSeconds) s; check its log"
                : "closed the connection; run this command as root or as the owner of the directory"
            throw ServerError(.failed, "the member in \(directory) \(cause)")
        }
        let answer = String(decoding: received, as: UTF8.self)
        guard answer == success else {
            throw ServerError(.failed, "the member in \(directory) cannot leave: \(answer)")
        }
    }
}

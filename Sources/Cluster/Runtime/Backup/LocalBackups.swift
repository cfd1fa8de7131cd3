import Coordination
import Glibc
import Synchronization

/// Gives backups of a running member to `synod backup --data-dir` on the same machine, whatever ports the member has open.
///
/// The socket has a name and no file (unix(7), abstract), so that the data directory can be copied and nothing is left behind.
/// Such a socket has no permissions: each side asks the system who the other is, and speaks only with the directory's owner,
/// its own user and root. One backup is made at a time.
///
/// The client sends one byte, which says whether the backup may be stale. The member sends the backup, or `refusalPrefix` and
/// a reason.
final class LocalBackups: Sendable {
    /// A client that takes nothing for so long is given up: while its view is open the store cannot use freed room again.
    private static let patience = timeval(tv_sec: 600, tv_usec: 0)

    /// How long `read` waits for a silent member. A backup over the network has the same limit.
    private static let silenceLimitSeconds: Int = 60

    private static let staleRequest = UInt8(ascii: "s")
    private static let confirmedRequest = UInt8(ascii: "c")
    private static let refusalPrefix: String = "refused: "

    private let place: Place
    private let listener: Int32
    private let state = Mutex<(client: Int32?, isStopping: Bool)>((nil, false))

    /// Nil where the system gives no such socket.
    init?(directory: String) {
        guard let place = Place(directory),
            let listener = place.socket({ bind($0, $1, $2) == 0 && listen($0, 8) == 0 })
        else { return nil }
        (self.place, self.listener) = (place, listener)
    }

    /// Until `stop`.
    ///
    /// - Parameter confirm: makes a linearizable read.
    func run(
        _ store: CurrentStore, _ families: [any Space.Type], _ report: Reporter, confirm: () throws -> Void
    ) {
        while true {
            let client = accept(listener, nil, nil)
            let isStopping = state.withLock { state in
                state.client = client < 0 ? nil : client
                return state.isStopping
            }
            if client >= 0 {
                do {
                    if !isStopping, place.trusts(client) {
                        report(
                            .info,
                            "audit: begin a backup by a local administrator over the local socket: succeeded")
                        if !Self.allowsStale(client) { try confirm() }
                        try send(store, families, to: client)
                    }
                } catch {
                    if let cause = error as? ServiceError {
                        let refusal: String = "\(Self.refusalPrefix)\(UnconfirmedBackup(cause))"
                        _ = Glibc.send(client, refusal, refusal.utf8.count, Int32(MSG_NOSIGNAL))
                    }
                    report(.warning, "a backup over the local socket failed: \(error, as: "error")")
                }
                state.withLock { $0.client = nil }
                close(client)
            }
            if isStopping { break }
            // The process may have no descriptor left.
            if client < 0 { pause(.milliseconds(100)) }
        }
        close(listener)
    }

    func stop() {
        state.withLock { state in
            state.isStopping = true
            for socket in [listener, state.client].compactMap(\.self) { shutdown(socket, Int32(SHUT_RDWR)) }
        }
    }

    /// A client that says nothing within a second has not asked for a stale backup.
    private static func allowsStale(_ client: Int32) -> Bool {
        var limit = timeval(tv_sec: 1, tv_usec: 0)
        setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        var request: UInt8 = 0
        return recv(client, &request, 1, 0) == 1 && request == staleRequest
    }

    private func send(_ store: CurrentStore, _ families: [any Space.Type], to client: Int32) throws {
        var patience = Self.patience
        setsockopt(client, SOL_SOCKET, SO_SNDTIMEO, &patience, socklen_t(MemoryLayout<timeval>.size))
        _ = fcntl(client, F_SETFD, FD_CLOEXEC)
        let view = try store.openView()
        defer { view.close() }
        var writer = try CheckpointWriter(of: view, families: families)
        while var rest = try writer.next()?.enveloped[...] {
            while !rest.isEmpty {
                let count = rest.withUnsafeBytes {
                    Glibc.send(client, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
                }
                guard count >= 0 || errno == EINTR else {
                    throw ServerError(.failed, String(cString: strerror(errno)))
                }
                rest.removeFirst(max(0, count))
            }
        }
    }

    /// Calls `write` with what the member in that directory sends; a backup says by itself whether it is whole. False where no
    /// member answers.
    static func read(from directory: String, allowingStale: Bool, to write: ([UInt8]) throws -> Void) throws
        -> Bool
    {
        guard let place = Place(directory) else { return false }
        let silence: ServerError = ServerError(
            .failed,
            "cannot take a backup from the member in \(directory): it sent nothing for "
                + "\(silenceLimitSeconds) s. It may be frozen, or busy with another backup")
        var hasTimedOut: Bool = false
        let connected: Int32? = place.socket { socket, address, length in
            // The send timeout also limits connect(2), which blocks while the member's backlog is full.
            var limit: timeval = timeval(tv_sec: silenceLimitSeconds, tv_usec: 0)
            for option: Int32 in [SO_SNDTIMEO, SO_RCVTIMEO] {
                setsockopt(socket, SOL_SOCKET, option, &limit, socklen_t(MemoryLayout<timeval>.size))
            }
            while connect(socket, address, length) != 0 {
                if errno == EINTR { continue }
                hasTimedOut = errno == EAGAIN
                return false
            }
            return place.trusts(socket)
        }
        if hasTimedOut { throw silence }
        guard let member: Int32 = connected else { return false }
        defer { close(member) }
        _ = Glibc.send(member, [allowingStale ? staleRequest : confirmedRequest], 1, Int32(MSG_NOSIGNAL))
        var hasBegun: Bool = false
        var piece = [UInt8](repeating: 0, count: 1 << 18)
        while case let count = recv(member, &piece, 1 << 18, 0), count != 0 {
            if count > 0 {
                if !exchange(&hasBegun, with: true), piece[..<count].starts(with: refusalPrefix.utf8) {
                    let reason = String(decoding: piece[refusalPrefix.utf8.count..<count], as: UTF8.self)
                    throw ServerError(
                        .failed, "cannot take a backup from the member in \(directory): \(reason)")
                }
                try write(Array(piece[..<count]))
            } else if errno == EAGAIN {
                throw silence
            } else if errno != EINTR {
                break
            }
        }
        return true
    }

    /// The socket of a directory, by whatever path that is named.
    struct Place: Sendable {
        private let name: [UInt8]
        private let owner: uid_t

        init?(_ directory: String, service: String = "backup") {
            var status = stat()
            guard stat(directory, &status) == 0 else { return nil }
            name = Array("\0synod-\(service)-\(status.st_dev)-\(status.st_ino)".utf8)
            owner = status.st_uid
        }

        /// Nil where `prepare`, which is given the socket and the address, fails.
        func socket(_ prepare: (Int32, UnsafePointer<sockaddr>, socklen_t) -> Bool) -> Int32? {
            let socket = Glibc.socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
            guard socket >= 0 else { return nil }
            var address = sockaddr_un()
            address.sun_family = sa_family_t(AF_UNIX)
            withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: name) }
            let length = socklen_t(MemoryLayout<sa_family_t>.size + name.count)
            let isReady = withUnsafePointer(to: address) {
                $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { prepare(socket, $0, length) }
            }
            if !isReady { close(socket) }
            return isReady ? socket : nil
        }

        func trusts(_ socket: Int32) -> Bool {
            var other: (process: pid_t, user: uid_t, group: gid_t) = (0, 0, 0)
            var size = socklen_t(MemoryLayout.size(ofValue: other))
            return getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &other, &size) == 0
                && [0, owner, geteuid()].contains(other.user)
        }
    }
}

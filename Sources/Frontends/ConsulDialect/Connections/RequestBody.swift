import NIOCore
import NIOHTTP1

/// Buffers the body of one request. A body that is not small is buffered only for a client whose token could
/// use it.
final class RequestBody {
    /// Any client may send this much. It is ample for a login or an ACL bootstrap, which need no token.
    static let maxUnauthorizedBytes: Int = 64 << 10

    private let server: ConsulServer
    private var bytes: [UInt8] = []
    private var isAuthorized: Bool = false
    /// This request's share of `ConsulServer.snapshotUploadBytes`.
    private var reservedBytes: Int = 0

    init(_ server: ConsulServer) { self.server = server }

    deinit { reset() }

    var count: Int { bytes.count }

    static func isSnapshotUpload(_ head: HTTPRequestHead) -> Bool {
        head.method == .PUT
            && head.uri.utf8.prefix { $0 != UInt8(ascii: "?") }.elementsEqual("/v1/snapshot".utf8)
    }

    /// Decides whether the body may grow to `total` bytes. `authorize` is called at most once for a request.
    func admit(_ total: Int, _ head: HTTPRequestHead, authorize: () throws(ConsulFault) -> Void)
        throws(ConsulFault)
    {
        let isSnapshot = Self.isSnapshotUpload(head)
        let limit = isSnapshot ? SnapshotArchive.mostBytes : server.settings.maxBodyBytes
        guard total <= limit else {
            if isSnapshot {
                throw ConsulFault(
                    .payloadTooLarge, "The snapshot is too large: it exceeds \(SnapshotArchive.limitText).")
            }
            // Vault matches this wording.
            let setting = head.uri.hasPrefix("/v1/txn") ? "txn_max_req_len" : "kv_max_value_size"
            throw ConsulFault(
                .payloadTooLarge,
                "Request body(\(total) bytes) too large, max size: \(limit) bytes. "
                    + "See https://www.consul.io/docs/agent/options.html#\(setting).")
        }
        if !isAuthorized, isSnapshot || total > Self.maxUnauthorizedBytes {
            try authorize()
            isAuthorized = true
        }
        if isSnapshot, total > reservedBytes { try reserve(total - reservedBytes) }
    }

    private func reserve(_ count: Int) throws(ConsulFault) {
        let isReserved = server.snapshotUploadBytes.withLock { total in
            guard total + count <= SnapshotArchive.mostBytes else { return false }
            total += count
            return true
        }
        guard isReserved else {
            throw ConsulFault(
                .tooManyRequests,
                "Snapshot uploads in progress would exceed \(SnapshotArchive.mostBytes) bytes together. "
                    + "Try again when the other restore has finished.")
        }
        reservedBytes += count
    }

    func append(_ buffer: ByteBuffer) { bytes += buffer.readableBytesView }

    /// Hands the bytes over. A snapshot's reservation lasts until `reset`, because the restore still holds
    /// them.
    func take() -> [UInt8] {
        defer { bytes = [] }
        return bytes
    }

    func reset() {
        (bytes, isAuthorized) = ([], false)
        guard reservedBytes > 0 else { return }
        server.snapshotUploadBytes.withLock { $0 -= reservedBytes }
        reservedBytes = 0
    }
}

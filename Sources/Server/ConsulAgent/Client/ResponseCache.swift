import NIOCore
import NIOHTTP1

/// The last responses of the servers, for use while no server is available. Used on the agent's event loop only.
///
/// When the recent entries fill half of the capacity, they replace the older ones.
final class ResponseCache: @unchecked Sendable {
    struct Key: Hashable, Sendable {
        /// A response is only served to the token that has received it before.
        let token: [UInt8]
        let request: [UInt8]
    }

    struct Entry: Sendable {
        var headers = HTTPHeaders()
        var body = ByteBuffer()
        let receivedAt: NIODeadline = .now()

        var age: TimeAmount { .now() - receivedAt }
        var ageSeconds: Int64 { age.nanoseconds / 1_000_000_000 }
    }

    static let defaultMaxAge: TimeAmount = .hours(72)
    static let maxBodyBytes: Int = 4 << 20
    private static let maxBytes: Int = 32 << 20
    /// An estimate for the headers and the bookkeeping of an entry.
    private static let overheadBytes: Int = 1 << 10

    private let maxAge: TimeAmount
    private var recent: [Key: Entry] = [:]
    private var older: [Key: Entry] = [:]
    private var recentBytes: Int = 0

    init(maxAge: TimeAmount) { self.maxAge = maxAge }

    subscript(key: Key) -> Entry? {
        get { (recent[key] ?? older[key]).flatMap { $0.age <= maxAge ? $0 : nil } }
        set {
            let keyBytes: Int = key.token.count + key.request.count + Self.overheadBytes
            older[key] = nil
            if let replaced: Entry = recent.removeValue(forKey: key) {
                recentBytes -= keyBytes + replaced.body.capacity
            }
            guard let newValue else { return }
            let bytes: Int = keyBytes + newValue.body.capacity
            if recentBytes + bytes > Self.maxBytes / 2 { (older, recent, recentBytes) = (recent, [:], 0) }
            recent[key] = newValue
            recentBytes += bytes
        }
    }
}

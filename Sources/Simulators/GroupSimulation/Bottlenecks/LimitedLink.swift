import Automata

/// One direction of the path between two machines. All connections share its bandwidth and its queue, so a
/// heartbeat waits behind the data that was sent before it.
struct LimitedLink {
    /// The socket host's connections to one peer.
    enum Connection { case heartbeats, multicasts, largeMessages }

    static let packetBytes = 1300
    /// A connection whose next packet never arrives carries nothing until TCP gives it up.
    private static let connectionTimeout = TimeSpan.seconds(5)

    var bytesPerSecond = 100 << 20
    var latency = TimeSpan.milliseconds(1)
    var dropsLargePackets = false
    private(set) var carriedBytes = 0
    /// When the last message of several packets will have arrived.
    private(set) var largeMessageEnd = Instant.zero
    private var freeAt = Instant.zero
    private var blockedUntil: [Connection: Instant] = [:]

    /// Returns the time of arrival, or nil if the message is lost.
    mutating func send(bytes: Int, isUrgent: Bool, at now: Instant) -> Instant? {
        let connection: Connection = !isUrgent ? .multicasts : bytes > 32 << 10 ? .largeMessages : .heartbeats
        guard blockedUntil[connection, default: .zero] <= now else { return nil }
        if dropsLargePackets, bytes > Self.packetBytes {
            blockedUntil[connection] = now + Self.connectionTimeout
            return nil
        }
        carriedBytes += bytes
        freeAt = max(freeAt, now) + TimeSpan(nanoseconds: UInt64(bytes * 1_000_000_000 / bytesPerSecond))
        if bytes > Self.packetBytes { largeMessageEnd = freeAt + latency }
        return freeAt + latency
    }
}

/// The values of all limits of one process.
package struct ResourceLimits: Equatable, Sendable {
    /// The limits that an operator has chosen. A value of 0 is derived from the process's descriptors or
    /// memory.
    package struct Settings: Equatable, Sendable {
        package var connections: Int = 0
        package var connectionsPerAddress: Int = 0
        package var peerConnections: Int = 0
        package var bufferedBytes: Int = 0
        package var dnsQueries: Int = 0
        package var recursorQueries: Int = 0
        /// Nil turns the timeout off.
        package var requestReadTimeout: Duration? = .seconds(30)

        package init() {}
    }

    /// The chosen limits would let clients use the descriptors that the WAL, the store and peers need.
    package struct TooFewDescriptors: Error, Equatable, CustomStringConvertible {
        let needed: Int
        let available: Int

        package var description: String {
            "--max-connections, --max-peer-connections and --max-dns-recursor-queries need \(needed) file "
                + "descriptors together with the reserve for files, but the process may open only \(available); "
                + "lower these flags or raise the limit (ulimit -n, LimitNOFILE)"
        }
    }

    /// Refused connections that may stay open at once until their clients have been told why.
    static let pendingRefusals: Int = 32

    package let connections: Int
    package let connectionsPerAddress: Int
    package let peerConnections: Int
    package let bufferedBytes: Int
    package let dnsQueries: Int
    package let recursorQueries: Int
    package let requestReadTimeout: Duration?

    /// - Parameters:
    ///   - descriptors: the number of files that the process may have open.
    ///   - memoryBytes: the memory that the process may use.
    ///   - descriptorsPerConnection: 2 in a process that opens an upstream connection for each client.
    package init(
        _ settings: Settings, descriptors: Int, memoryBytes: Int, descriptorsPerConnection: Int = 1
    ) throws(TooFewDescriptors) {
        func chosen(_ value: Int, or derived: Int) -> Int { value > 0 ? value : derived }
        peerConnections = chosen(settings.peerConnections, or: min(256, max(32, descriptors / 16)))
        recursorQueries = chosen(settings.recursorQueries, or: min(1024, max(16, descriptors / 16)))
        // The WAL, the store, checkpoints, listening sockets, connections to peers and health checks.
        let files = min(4096, max(96, descriptors / 8))
        let reserved = files + peerConnections + recursorQueries + Self.pendingRefusals
        connections = chosen(
            settings.connections, or: max(1, (descriptors - reserved) / descriptorsPerConnection))
        let needed = reserved + connections * descriptorsPerConnection
        guard needed <= descriptors else { throw TooFewDescriptors(needed: needed, available: descriptors) }
        connectionsPerAddress = chosen(settings.connectionsPerAddress, or: connections - connections / 4)
        bufferedBytes = chosen(settings.bufferedBytes, or: max(32 << 20, memoryBytes / 4))
        dnsQueries = chosen(settings.dnsQueries, or: 2048)
        requestReadTimeout = settings.requestReadTimeout
    }

    /// The value of a limit for its metric. The timeout is in seconds, and 0 when it is off.
    package func value(of limit: ResourceLimit) -> Double {
        switch limit {
        case .connections: Double(connections)
        case .connectionsPerAddress: Double(connectionsPerAddress)
        case .peerConnections: Double(peerConnections)
        case .bufferedBytes: Double(bufferedBytes)
        case .requestReadTimeout: (requestReadTimeout ?? .zero) / .seconds(1)
        case .dnsQueries: Double(dnsQueries)
        case .recursorQueries: Double(recursorQueries)
        }
    }
}

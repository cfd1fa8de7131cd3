import Listening
import Runtime

extension ServerFlag.Section {
    package static let limits = ServerFlag.Section(title: "Resource limits")
}

/// The flags of the limits that all listeners of a process share; see docs/operations/limits.md.
package let limitFlags: [ServerFlag] = ResourceLimit.allCases.map(\.flag)

extension ResourceLimit {
    package var flag: ServerFlag {
        let isTimeout = self == .requestReadTimeout
        return ServerFlag(
            name: rawValue, section: .limits,
            kind: isTimeout ? .duration : self == .bufferedBytes ? .size : .unsigned,
            standard: isTimeout ? "30s" : self == .dnsQueries ? "2048" : "0", help: help)
    }

    package var help: String {
        switch self {
        case .connections:
            "Maximum number of client connections over all listeners. 0 derives it from the limit of open files."
        case .connectionsPerAddress:
            "Maximum number of connections from one IP address to one listener. 0 means three quarters of "
                + "--max-connections."
        case .peerConnections:
            "Maximum number of connections to the peer port. 0 derives it from the limit of open files."
        case .bufferedBytes:
            "Maximum bytes of buffered requests and unread responses over all connections. 0 means a quarter of "
                + "the memory of the cgroup or machine."
        case .requestReadTimeout:
            "Time after which the server closes a connection that never sent data or stalls mid-request. "
                + "0 turns the timeout off."
        case .dnsQueries:
            "Maximum number of DNS queries in progress on each UDP listener. One IP address may use half."
        case .recursorQueries:
            "Maximum number of DNS queries that are being forwarded to another server. 0 derives it from the "
                + "limit of open files."
        }
    }
}

extension ResourceLimits.Settings {
    /// - Parameter value: returns the value of a flag, or nil if the flag is not given.
    package init(flags value: (String) -> String?) throws(UsageError) {
        self.init()
        func number(_ limit: ResourceLimit, atMost most: Int = Int(Int32.max)) throws(UsageError) -> Int {
            let text = value(limit.rawValue) ?? limit.flag.standard
            guard let number = Int(limit.flag.spelled(text)), (0...most).contains(number) else {
                throw UsageError(message: "--\(limit.rawValue)=\(text): expected a number from 0 to \(most)")
            }
            return number
        }
        connections = try number(.connections)
        connectionsPerAddress = try number(.connectionsPerAddress)
        peerConnections = try number(.peerConnections)
        bufferedBytes = try number(.bufferedBytes, atMost: .max)
        dnsQueries = try number(.dnsQueries)
        recursorQueries = try number(.recursorQueries)
        let flag = ResourceLimit.requestReadTimeout.flag
        let text = value(flag.name) ?? flag.standard
        guard let nanoseconds = SettingDuration.nanoseconds(text),
            nanoseconds == 0 || nanoseconds >= 100_000_000
        else {
            throw UsageError(message: "--\(flag.name)=\(text): expected 0 or a duration of at least 100ms")
        }
        requestReadTimeout = nanoseconds == 0 ? nil : .nanoseconds(nanoseconds)
    }

    /// Applies these limits to every listener that the process binds from now on.
    @discardableResult
    package func install(descriptorsPerConnection: Int = 1, log: @escaping @Sendable (String) -> Void)
        throws(UsageError) -> ResourceLimiter
    {
        do {
            let limits = try ResourceLimits(
                self, descriptors: ProcessResources.raiseDescriptorLimit(),
                memoryBytes: ProcessResources.memoryBytes, descriptorsPerConnection: descriptorsPerConnection)
            let limiter = ResourceLimiter(limits, log: log)
            limiter.install()
            return limiter
        } catch { throw UsageError(message: error.description) }
    }
}

extension ResourceLimiter {
    package var peerConnectionLimit: PeerConnectionLimit {
        PeerConnectionLimit(connections: limits.peerConnections) { action in
            self.record(.peerConnections, action)
        }
    }
}

import CommandSupport
import ConsulDialect

extension RequestLimits {
    static var flags: [ServerFlag] {
        let defaults = RequestLimits()
        return [
            ServerFlag(
                name: "consul-max-request-work", section: .consul, kind: .unsigned,
                standard: "\(defaults.maxWorkUnits)",
                help: """
                    Maximum work for one Consul request or DNS query, in units of one row of the store, 256 \
                    bytes of stored data, or 64 steps of a filter.
                    """),
            ServerFlag(
                name: "consul-max-response-bytes", section: .consul, kind: .size,
                standard: "\(defaults.maxResponseBytes)",
                help: """
                    Maximum number of bytes that one Consul request may load from the store or return. \
                    Snapshots are exempt.
                    """),
            ServerFlag(
                name: "consul-max-queued-requests", section: .consul, kind: .unsigned,
                standard: "\(defaults.maxQueuedRequests)",
                help: """
                    Maximum number of expensive Consul reads that may wait for a worker thread. The queues \
                    for writes and for DNS queries each hold an eighth of this number.
                    """),
        ]
    }

    package init(_ values: FlagValues) throws(UsageError) {
        self.init()
        // Lower limits would have no effect on the requests that an event loop serves by itself.
        maxWorkUnits = try values.number("consul-max-request-work", atLeast: 1000)
        maxResponseBytes = try values.number("consul-max-response-bytes", atLeast: 256 << 10)
        maxQueuedRequests = try values.number("consul-max-queued-requests", atLeast: 1)
    }
}

import Listening

extension MetricsText {
    private static let limitHelp: [String: String] = [
        "synod_client_connections": "Number of open client connections across all listeners.",
        "synod_client_buffered_bytes":
            "Bytes of buffered requests and unread responses across all client connections.",
        "synod_limit": "Configured value of each resource limit, by flag name: a count, bytes or seconds.",
        "synod_limit_exceeded_total":
            "Total connections, requests and DNS queries refused or closed by a resource limit, by flag name.",
    ]

    /// The metrics of the resource limits, as text to append to a page.
    static func limits(of limiter: ResourceLimiter) -> String {
        var page = MetricsText { limitHelp[$0] ?? $0 }
        page.gauge("synod_client_connections", Double(limiter.connectionCount))
        page.gauge("synod_client_buffered_bytes", Double(limiter.bufferedBytes))
        for limit in ResourceLimit.allCases {
            page.gauge("synod_limit", limiter.limits.value(of: limit), [("limit", limit.rawValue)])
        }
        for limit in ResourceLimit.allCases {
            page.counter(
                "synod_limit_exceeded_total", Double(limiter.timesExceeded(limit)),
                [("limit", limit.rawValue)])
        }
        return page.text
    }
}

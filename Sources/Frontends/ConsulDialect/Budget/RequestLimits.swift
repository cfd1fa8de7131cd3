/// Limits on the cost of one HTTP request or DNS query, and on how many wait for a worker thread.
package struct RequestLimits: Sendable {
    /// The work that one request may do. A unit is one row of the store, 256 bytes of it, or 64 steps of a
    /// filter.
    package var maxWorkUnits: Int = 5_000_000
    /// The bytes that one request may load from the store, and the size of its response.
    package var maxResponseBytes: Int = 128 << 20
    /// The HTTP reads that may wait for a worker thread. Writes and DNS queries have an eighth of it each.
    package var maxQueuedRequests: Int = 4096

    package init() {}
}

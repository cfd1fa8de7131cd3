/// How many connections the peer port keeps open at once; see `PeerAdmission`.
package struct PeerConnectionLimit: Sendable {
    let connections: Int
    let record: @Sendable (String) -> Void

    /// - Parameter record: gets a sentence for each connection that the limit refuses or closes.
    package init(connections: Int, record: @escaping @Sendable (String) -> Void) {
        self.connections = connections
        self.record = record
    }
}

import ConsulWire
import Coordination
import NIOCore

/// What a `GossipPool` needs from the server that it represents. Thread-safe.
package protocol GossipServer: Sendable {
    /// A node of a client agent, with its `serfHealth` check.
    typealias AgentNode = (node: CatalogNode, check: CatalogCheck)

    var status: ServiceStatus { get }
    /// Nil if the server does not know it.
    var formation: ClusterFormation? { get }
    var nodeName: String { get }
    var datacenter: String { get }
    var usesACLs: Bool { get }

    func log(_ line: String)

    /// Whether the regular expression, in Go's syntax, is valid and occurs in the text.
    func matches(_ pattern: String, _ text: String) -> Bool

    /// Nil if the server has stopped, or the store cannot be read.
    func readUnlessStopped<Value>(_ body: (any OrderedReader) throws -> Value) -> Value?

    /// Runs `job` on a worker thread. The result is nil if the server has stopped, or the store cannot be read.
    ///
    /// - Parameter hasChecks: false spares the search for nodes, because the catalog has never had a check.
    func scanAgentNodes<Value: Sendable>(
        hasChecks: Bool, on loop: any EventLoop,
        _ job: @escaping @Sendable ([AgentNode], CatalogReader) throws -> Value
    ) async -> Value?
}

import Coordination
import NIOCore

extension ConsulServer: GossipServer {
    package var status: ServiceStatus { service.status }
    package var formation: ClusterFormation? { settings.formation() }
    package var nodeName: String { settings.nodeName }
    package var datacenter: String { settings.datacenter }
    package var usesACLs: Bool { settings.access.isOn }

    package func log(_ line: String) { settings.log(line) }

    package func matches(_ pattern: String, _ text: String) -> Bool {
        (try? Pattern(pattern, captures: false))?.isFound(in: text) == true
    }

    package func readUnlessStopped<Value>(_ body: (any OrderedReader) throws -> Value) -> Value? {
        var value: Value?
        unlessStopped { value = try? service.read(body) }
        return value
    }

    package func scanAgentNodes<Value: Sendable>(
        hasChecks: Bool, on loop: any EventLoop,
        _ job: @escaping @Sendable ([AgentNode], CatalogReader) throws -> Value
    ) async -> Value? {
        let scan: @Sendable (CatalogIndex, any OrderedReader) throws -> Value = { [access] index, view in
            let seen = try SeenCatalog(view, for: nil, access, within: .unlimited)
            return try job(hasChecks ? RemoteAgent.nodes(in: seen, using: index, besides: []) : [], seen.all)
        }
        return await withCheckedContinuation { (continuation: CheckedContinuation<Value?, Never>) in
            var hasStarted = false
            unlessStopped {
                hasStarted = true
                runIndexJob(on: loop, scan) { continuation.resume(returning: $0) }
            }
            if !hasStarted { continuation.resume(returning: nil) }
        }
    }
}

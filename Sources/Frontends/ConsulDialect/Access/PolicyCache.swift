import Coordination
import Synchronization

/// Compiles each version of a policy once, for all tokens that have it. Thread-safe.
final class PolicyCache: Sendable {
    private struct State {
        var entries: [String: (source: CatalogDocument, rules: CompiledRules)] = [:]
        var sourceBytes: Int = 0
    }

    /// Beyond this size of the policies' text, arbitrary entries are evicted.
    private static let maxSourceBytes: Int = 16 << 20

    let datacenter: String
    private let state = Mutex(State())

    init(datacenter: String) { self.datacenter = datacenter }

    /// A policy that is not valid in this datacenter has no rules.
    func rules(of policy: CatalogDocument) throws -> CompiledRules {
        if let known = state.withLock({ $0.entries[policy.name] }), known.source == policy {
            return known.rules
        }
        let fields = RequestFields(.kept(policy))
        let datacenters: [String] = try fields.texts("Datacenters") ?? []
        let isValid: Bool = datacenters.isEmpty || datacenters.contains(datacenter)
        let rules = CompiledRules(isValid ? try AccessRules(try fields.text("Rules") ?? "").rules : [])
        state.withLock { (state: inout State) in
            state.sourceBytes += policy.text.utf8.count
            state.sourceBytes -= state.entries.removeValue(forKey: policy.name)?.source.text.utf8.count ?? 0
            while state.sourceBytes > Self.maxSourceBytes, let evicted = state.entries.popFirst() {
                state.sourceBytes -= evicted.value.source.text.utf8.count
            }
            state.entries[policy.name] = (policy, rules)
        }
        return rules
    }
}

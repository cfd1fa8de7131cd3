import CommandSupport
import Coordination
import Endpoints
import FileAccess
import Runtime

/// The settings that can change while a member runs. The flags give the first values.
package struct ChangeableSettings: Sendable {
    package let flags: FlagValues
    package var autopilot: AutopilotSettings
    package private(set) var apiQuotas: [SpaceID: Int]
    package private(set) var prefixQuotas: [PrefixQuota]
    package private(set) var rateLimits: [RateLimit]

    package init(_ values: FlagValues, server: ServerOptions) throws(UsageError) {
        var notices: [String] = []
        flags = values
        autopilot = try AutopilotSettings(values, server: server)
        apiQuotas = try TenantLimits.apiQuotas(values)
        prefixQuotas = try TenantLimits.prefixQuotas(values)
        rateLimits = try TenantLimits.rateLimits(values, notices: &notices)
        guard autopilot.clusterSize == 0 || values["cluster-size-file"].isEmpty else {
            throw UsageError(message: "--cluster-size and --cluster-size-file cannot be used together")
        }
        autopilot.clusterSize = try configuredSize()
    }

    /// Reads `--cluster-size-file` again, if that is set.
    package func configuredSize() throws(UsageError) -> Int {
        let path: String = flags["cluster-size-file"]
        guard !path.isEmpty else { return autopilot.clusterSize }
        do {
            return try AutopilotSettings.clusterSize(
                String(decoding: try LocalFile.read(path, maxBytes: 64), as: UTF8.self))
        } catch {
            throw UsageError(message: "--cluster-size-file: \((error as? UsageError)?.message ?? "\(error)")")
        }
    }

    package mutating func set(_ key: ClusterSettings.Key, to text: String) throws(UsageError) {
        guard let name: String = key.name else { return }
        var values: FlagValues = flags
        values.withdraw(serverFlags.filter { $0.name == name })
        values.supply([name: text])
        switch key {
        case .apiQuotas: apiQuotas = try TenantLimits.apiQuotas(values)
        case .prefixQuotas: prefixQuotas = try TenantLimits.prefixQuotas(values)
        case .rateLimits:
            var notices: [String] = []
            let limits: [RateLimit] = try TenantLimits.rateLimits(values, notices: &notices)
            if let notice: String = notices.first { throw UsageError(message: notice) }
            rateLimits = limits
        case .clusterSize: autopilot.clusterSize = try AutopilotSettings.clusterSize(text)
        case .leaderPriorities: autopilot.priorities = try AutopilotSettings.priorities(text)
        case .downgradeTarget:
            guard text == "0.5" else { throw UsageError(message: "\(name): the only possible value is 0.5") }
        case .establishedSize, .soleBootstrappers, .endingSessions, .commandVersions: break
        }
    }
}

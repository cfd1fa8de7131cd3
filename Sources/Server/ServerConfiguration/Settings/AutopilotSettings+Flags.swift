import CommandSupport
import Coordination
import Runtime
import TextForms

extension AutopilotSettings {
    /// - Parameter server: Has the initial members and the join options already.
    init(_ values: FlagValues, server: ServerOptions) throws(UsageError) {
        self.init()
        wantsRemoval = values.givenBool("auto-remove-dead-members")
        clusterSize = try Self.clusterSize(values["cluster-size"])
        bootstrapSize = server.join?.expected ?? 0
        minVoters = try values.number("min-voters")
        deadTimeout = try values.timeSpan("dead-member-timeout")
        contactThreshold = try values.timeSpan("member-contact-threshold")
        maxLagEntries = try values.number("member-max-lag")
        stabilizationTime = try values.timeSpan("member-stabilization-time")
        delaysPromotion = values.isGiven("member-stabilization-time")
        let listsOnlyItself: Bool =
            server.initialCluster.count { !$0.isLearner } == 1 && values["discovery-srv"].isEmpty
        bootstrapsAlone =
            server.clusterState == .new && (server.join == nil ? listsOnlyItself : bootstrapSize == 1)
    }

    static func clusterSize(_ text: String) throws(UsageError) -> Int {
        guard let size = UInt8(text.split(whereSeparator: \.isWhitespace).joined(separator: " ")) else {
            throw UsageError(message: "the cluster size must be a whole number from 0 to 255")
        }
        return Int(size)
    }

    /// Reads `a=2,east-*=1`.
    static func priorities(_ text: String) throws(UsageError) -> [Priority] {
        var priorities: [Priority] = []
        for item: String in SettingList.limits(text) {
            let parts: [String] = item.split(separator: "=", omittingEmptySubsequences: false).map(trimmed)
            guard parts.count == 2, let pattern: String = SettingList.unquoted(parts[0]), !pattern.isEmpty,
                !pattern.dropLast().contains("*"), let value = UInt8(parts[1])
            else {
                throw UsageError(
                    message:
                        "leader-priorities: expected NAME=PRIORITY or PREFIX*=PRIORITY with a number from 0 to 255, found \"\(item)\""
                )
            }
            guard !priorities.contains(where: { $0.matches(pattern) }) else {
                throw UsageError(
                    message:
                        "leader-priorities: an earlier item matches \(pattern) first; put this one before it")
            }
            priorities.append(Priority(pattern: pattern, value: Int(value)))
        }
        return priorities
    }
}

import Automata
import Coordination
import TextForms

/// Translates between `AutopilotSettings` and the document of `operator/autopilot/configuration`.
package enum AutopilotConfiguration {
    static let documentName: String = "autopilot"

    /// A stored configuration takes precedence over flags and files, as in Consul. Release 0.4 stored any value, so an
    /// invalid one is skipped.
    package static func apply(storedIn view: any OrderedReader, to settings: inout AutopilotSettings) throws {
        guard let stored: CatalogDocument = try CatalogReader(view).document(.setting, documentName),
            case .members(let fields) = JSONValue.kept(stored)
        else { return }
        for field: JSONValue.Member in fields { try? apply(field, to: &settings) }
    }

    static func fields(of settings: AutopilotSettings) -> [JSONValue.Member] {
        func text(_ span: TimeSpan) -> JSONValue { .text(GoDuration.text(Int64(clamping: span.nanoseconds))) }
        return [
            .init(name: "CleanupDeadServers", value: .flag(settings.removesDeadVoters)),
            .init(name: "LastContactThreshold", value: text(settings.contactThreshold)),
            .init(name: "MaxTrailingLogs", value: .number(settings.maxLagEntries)),
            .init(name: "MinQuorum", value: .number(settings.minVoters)),
            .init(name: "ServerStabilizationTime", value: text(settings.stabilizationTime)),
            // Only Consul Enterprise acts on these three.
            .init(name: "RedundancyZoneTag", value: .text("")),
            .init(name: "DisableUpgradeMigration", value: .flag(false)),
            .init(name: "UpgradeVersionTag", value: .text("")),
        ]
    }

    static func apply(_ field: JSONValue.Member, to settings: inout AutopilotSettings) throws(ConsulFault) {
        switch field.name {
        case "CleanupDeadServers":
            guard case .flag(let isOn) = field.value else { throw invalid(field, "true or false") }
            settings.wantsRemoval = isOn
        case "LastContactThreshold": settings.contactThreshold = try duration(field)
        case "MaxTrailingLogs": settings.maxLagEntries = try count(field)
        case "MinQuorum": settings.minVoters = try count(field)
        case "ServerStabilizationTime":
            (settings.stabilizationTime, settings.delaysPromotion) = (try duration(field), true)
        default: break
        }
    }

    private static func count(_ field: JSONValue.Member) throws(ConsulFault) -> Int {
        guard case .number(let text) = field.value, let count = UInt32(text) else {
            throw invalid(field, "a whole number from 0 to \(UInt32.max)")
        }
        return Int(count)
    }

    private static func duration(_ field: JSONValue.Member) throws(ConsulFault) -> TimeSpan {
        let nanoseconds: Int64? =
            switch field.value {
            case .text(let text): GoDuration.nanoseconds(text)
            case .number(let text): Int64(text)
            default: nil
            }
        guard let nanoseconds, nanoseconds >= 0 else { throw invalid(field, "a duration such as 10s") }
        return TimeSpan(nanoseconds: UInt64(nanoseconds))
    }

    private static func invalid(_ field: JSONValue.Member, _ expected: String) -> ConsulFault {
        ConsulFault(.badRequest, "Error parsing autopilot config: \(field.name) must be \(expected)")
    }
}

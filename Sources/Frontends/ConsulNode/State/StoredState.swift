import ConsulWire
import TextForms

/// Everything that an agent keeps across a restart, and its form as records of a `StateFile`.
struct StoredState: Sendable {
    enum Setting: String, Sendable {
        /// True while the agent has yet to take over what the catalog has for its node.
        case adopts = "Adopts"
        case tokens = "Tokens"
        case servers = "Servers"
        case cluster = "Cluster"
        case usesACLs = "ACLs"
    }

    private static let format: Int64 = 1

    var local = LocalState()
    var settings: [Setting: JSONValue] = [:]

    static func record(_ changes: [NodeChange], from origin: LocalState.Origin, at time: Int64) -> JSONValue {
        .object([
            "Changes": .list(changes.map(\.json)), "Source": .text(origin.source.rawValue),
            "Token": .text(origin.token), "Time": .number(time),
        ])
    }

    static func record(_ setting: Setting, _ value: JSONValue) -> JSONValue {
        .object(["Setting": .text(setting.rawValue), "Value": value])
    }

    /// The fewest records that give this state.
    var records: [JSONValue] {
        [.object(["Format": .number(Self.format)])] + settings.map { Self.record($0.key, $0.value) }
            + local.services.values.map { Self.record([.register($0.value, [])], from: $0.origin, at: 0) }
            + local.checks.values.map {
                Self.record([.register(nil, [$0.value])], from: $0.origin, at: $0.updatedAt)
            }
    }

    /// - Parameter now: no TTL begins later than this, even if the clock has been set back.
    mutating func replay(_ record: JSONValue, now: Int64) throws(ConsulFault) {
        let fields = RequestFields(record)
        if let format: Int64 = try fields.number("Format"), format != Self.format {
            throw ConsulFault("it has format \(format), and this release reads only format \(Self.format)")
        }
        if let setting: Setting = try fields.text("Setting").flatMap(Setting.init) {
            settings[setting] = record["Value"]
        }
        let origin = LocalState.Origin(
            source: try fields.text("Source").flatMap(LocalState.Origin.Source.init) ?? .catalog,
            token: try fields.text("Token") ?? "")
        let time: Int64 = min(now, max(0, try fields.number("Time") ?? 0))
        for change: JSONValue in fields.all("Changes") {
            local.apply(try NodeChange(RequestFields(change)), from: origin, at: time)
        }
    }
}

import ConsulDialect
import MessagePack
import NIOCore
import TextForms

// Consul encodes the same Go structures as JSON for HTTP and as MessagePack for RPC. The two differ in byte arrays,
// durations and times, which are recognized here by the names of their fields.
extension MessagePackValue {
    private enum Conversion {
        case userMap, bytes, duration, time, list, serfStatus
        case schema(MessageSchema)
    }

    private static let conversions: [String: Conversion] = {
        let groups: [(names: String, conversion: Conversion)] = [
            (
                "Meta NodeMeta ServiceMeta TaggedAddresses ServiceTaggedAddresses Config Messages Header",
                .userMap
            ),
            ("Value Hash", .bytes), ("Tags ServiceTags Services", .list), ("SerfStatus", .serfStatus),
            ("MaxTokenTTL LastContact LastContactThreshold ServerStabilizationTime LockDelay", .duration),
            ("CreateTime ExpirationTime LastSuccess LastError StableSince", .time),
            ("NotBefore NotAfter ValidAfter ValidBefore", .time),
            ("Definition", .schema(.definition)), ("Proxy ServiceProxy", .schema(.proxy)),
            ("Locality ServiceLocality", .schema(.locality)),
            ("TemplateVariables", .schema(.templateVariables)),
        ]
        var conversions: [String: Conversion] = [:]
        for group in groups {
            for name in group.names.split(separator: " ") { conversions[String(name)] = group.conversion }
        }
        return conversions
    }()

    var buffer: ByteBuffer { ByteBuffer(bytes: encoded()) }

    /// The text of a field, which is empty if there is none.
    func text(_ name: String) -> String { self[name].string ?? "" }
    func texts(_ name: String) -> [String] { self[name].array?.compactMap(\.string) ?? [] }
    func isSet(_ name: String) -> Bool { self[name].bool == true }

    /// - Parameter field: the name of the field that has the value; nil inside a map whose keys users choose.
    init(_ json: JSONValue, field: String? = "") {
        var field: String? = field
        switch (field.flatMap { Self.conversions[$0] }, json) {
        case (.bytes?, .text(let text)): self = .bytes((try? Base64.decode(text)) ?? [])
        case (.duration?, .text(let text)): self = .integer(GoDuration.nanoseconds(text) ?? 0)
        case (.time?, .text): self = .bytes(json.goTimeBytes)
        case (.serfStatus?, .text(let text)): self = .unsigned(text == "alive" ? 1 : 4)
        // An agent takes an empty list for a difference from its own nil, and would register again at every full sync.
        case (.list?, .list(let values)) where values.isEmpty: self = .null
        case (.schema(let schema)?, _): self = json == .null ? .null : schema.messagePack(json)
        case (_, .null): self = .null
        case (_, .flag(let flag)): self = .bool(flag)
        case (_, .text(let text)): self = .string(text)
        case (_, .bytes(let bytes)): self = .bytes(bytes)
        case (_, .number(let text)):
            self =
                UInt64(text).map(Self.unsigned) ?? Int64(text).map { .integer($0) }
                ?? .double(Double(text) ?? 0)
        case (_, .list(let values)): self = .array(values.map { Self($0, field: field == nil ? nil : "") })
        case (let conversion, .members(let members)):
            if case .userMap? = conversion { field = nil }
            // The keys of `Services` are names or IDs, but its values are structures.
            self = .map(
                members.map {
                    Field(
                        $0.name,
                        Self($0.value, field: field == nil ? nil : field == "Services" ? "" : $0.name))
                })
        }
    }

    /// The inverse of `init(_:field:)`.
    func json(field: String? = "") -> JSONValue {
        let conversion: Conversion? = field.flatMap { Self.conversions[$0] }
        if case .duration? = conversion, let nanoseconds: Int = int {
            // The usual form has whole milliseconds.
            return .text(
                nanoseconds % 1_000_000 == 0 ? GoDuration.text(Int64(nanoseconds)) : "\(nanoseconds)ns")
        }
        switch (conversion, self) {
        case (.bytes?, .bytes(let bytes)): return .bytes(bytes)
        // The handler refuses the text, so an unreadable expiration does not make a token last forever.
        case (.time?, .bytes(let bytes)): return JSONValue(goTime: bytes) ?? .text("invalid")
        // An agent sends zeros for a service in a transaction that has no weights.
        case (_, .map) where field == "Weights" && self["Passing"].int == 0: return .null
        case (.schema?, .map): return json().inAPIForm
        case (.userMap?, .map): return json(field: nil)
        case (_, .null): return .null
        case (_, .bool(let flag)): return .flag(flag)
        case (_, .unsigned(let number)): return .number(number)
        case (_, .negative(let number)): return .number(number)
        case (_, .double(let number)):
            return Int64(exactly: number).map { .number($0) }
                ?? (number.isFinite ? .number("\(number)") : .null)
        case (_, .bytes(let bytes)): return .text(String(decoding: bytes, as: UTF8.self))
        case (_, .array(let values)): return .list(values.map { $0.json(field: field == nil ? nil : "") })
        case (_, .map(let fields)):
            return .members(
                fields.map { .init(name: $0.name, value: $0.value.json(field: field == nil ? nil : $0.name)) }
            )
        }
    }
}

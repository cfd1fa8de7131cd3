import ConsulDialect
import MessagePack
import ProtobufWire
import TextForms

/// The fields of one of Consul's structures, with their types and their numbers in Protocol Buffers.
///
/// The catalog stores some structures as their client wrote them. One field of the wrong type would keep an agent from
/// decoding a whole response, so both encodings leave out what does not fit the schema.
struct MessageSchema: Sendable {
    indirect enum Kind: Sendable {
        case text, flag, number, duration
        case list(Kind)
        case map(Kind)
        case message(MessageSchema)
        /// A message that is written even if JSON lacks it, because agents dereference it.
        case required(MessageSchema)
        /// A message whose fields JSON has in the enclosing object.
        case embedded(MessageSchema)
    }

    private var fields: [(name: String, number: Int, kind: Kind)] = []

    /// - Parameter groups: fields of one type, as `NAME=NUMBER` separated by spaces.
    private init(_ groups: KeyValuePairs<String, Kind>) {
        for (names, kind) in groups {
            for parts in names.split(separator: " ").map({ $0.split(separator: "=") }) {
                fields.append((String(parts[0]), Int(parts[1]) ?? 0, kind))
            }
        }
    }

    static let templateVariables = Self(["Name=1": .text])
    static let locality = Self(["Region=1 Zone=2": .text])
    static let proxy = Self([
        "DestinationServiceName=1 DestinationServiceID=2 LocalServiceAddress=3": .text,
        "LocalServicePort=4": .number,
    ])
    static let definition = Self([
        "HTTP=1 Method=4 TCP=5 DockerContainerID=11 Shell=12 GRPC=13 AliasNode=15 AliasService=16": .text,
        "Body=18 TLSServerName=19 H2PING=20 UDP=23 OSService=24 SessionName=26": .text,
        "TLSSkipVerify=2 GRPCUseTLS=14 H2PingUseTLS=21 DisableRedirects=22 TCPUseTLS=25": .flag,
        "Interval=6 Timeout=7 DeregisterCriticalServiceAfter=8 TTL=17": .duration, "OutputMaxSize=9": .number,
        "Header=3": .map(.list(.text)), "ScriptArgs=10": .list(.text),
    ])
    private static let indexes: Kind = .embedded(Self(["CreateIndex=1 ModifyIndex=2": .number]))
    private static let node = Self([
        "ID=1 Node=2 Address=3 Datacenter=4": .text, "TaggedAddresses=5 Meta=6": .map(.text),
        "RaftIndex=7": indexes,
    ])
    private static let service = Self([
        "Kind=1 ID=2 Service=3 Address=5 SocketPath=17": .text, "Tags=4": .list(.text), "Meta=6": .map(.text),
        "Port=7": .number,
        "Weights=8": .message(Self(["Passing=1 Warning=2": .number])), "EnableTagOverride=9": .flag,
        "Proxy=11": .required(proxy), "Connect=12": .required(Self(["Native=1": .flag])),
        "RaftIndex=14": indexes,
        "TaggedAddresses=15": .map(.message(Self(["Address=1": .text, "Port=2": .number]))),
        "EnterpriseMeta=16": .required(Self([:])), "Locality=19": .message(locality),
    ])
    private static let check = Self([
        "Node=1 CheckID=2 Name=3 Status=4 Notes=5 Output=6 ServiceID=7 ServiceName=8 Type=12": .text,
        "Interval=15 Timeout=16": .text, "ServiceTags=9": .list(.text),
        "Definition=10": .required(definition),
        "RaftIndex=11": indexes, "EnterpriseMeta=13": .required(Self([:])),
    ])
    /// An element of `health/service`.
    static let instance = Self([
        "Node=1": .required(node), "Service=2": .required(service), "Checks=3": .list(.message(check)),
    ])

    /// For a structure without nested messages.
    func messagePack(_ json: JSONValue) -> MessagePackValue {
        guard !json.fields.isEmpty else { return .map([]) }
        return .map(
            fields.compactMap { field in
                json[field.name].map { .init(field.name, Self.value($0, field.kind)) }
            })
    }

    private static func value(_ json: JSONValue, _ kind: Kind) -> MessagePackValue {
        switch (kind, json) {
        case (.text, .text(let text)): .string(text)
        case (.flag, .flag(let flag)): .bool(flag)
        case (.number, .number(let text)), (.duration, .number(let text)): .integer(max(0, Int64(text) ?? 0))
        case (.duration, .text(let text)): .integer(GoDuration.nanoseconds(text) ?? 0)
        case (.list(let inner), .list(let values)): .array(values.map { value($0, inner) })
        case (.map(let inner), .members(let members)):
            .map(members.map { .init($0.name, value($0.value, inner)) })
        default: .null
        }
    }

    func protobuf(_ json: JSONValue) -> [UInt8] {
        var writer = ProtobufWriter()
        for field in fields {
            let value: JSONValue = if case .embedded = field.kind { json } else { json[field.name] ?? .null }
            Self.write(value, field.kind, as: field.number, to: &writer)
        }
        return writer.bytes
    }

    private static func write(
        _ json: JSONValue, _ kind: Kind, as number: Int, to writer: inout ProtobufWriter
    ) {
        switch (kind, json) {
        case (.required(let schema), _), (.embedded(let schema), _), (.message(let schema), .members):
            writer.write(schema.protobuf(json), as: number, always: true)
        case (.text, .text(let text)): writer.write(text, as: number, always: true)
        case (.flag, .flag(let flag)): writer.write(flag, as: number)
        case (.number, .number(let text)): writer.write(Int64(text) ?? 0, as: number)
        case (.duration, _):
            guard let nanoseconds: Int = value(json, kind).int else { return }
            writer.nest(as: number) {
                $0.write(Int64(nanoseconds / 1_000_000_000), as: 1)
                $0.write(Int64(nanoseconds % 1_000_000_000), as: 2)
            }
        case (.list(let inner), .list(let values)):
            for value in values { write(value, inner, as: number, to: &writer) }
        case (.map(let inner), .members(let members)):
            for member in members {
                writer.nest(as: number) { (entry: inout ProtobufWriter) in
                    entry.write(member.name, as: 1)
                    // The value of a map cannot be repeated, so a list is wrapped in a message.
                    guard case .list = inner else { return write(member.value, inner, as: 2, to: &entry) }
                    entry.nest(as: 2) { write(member.value, inner, as: 1, to: &$0) }
                }
            }
        default: break
        }
    }
}

import Coordination

/// The fields that a filter may select, including those that a response omits when they are empty.
///
/// A schema is an element with zero values. A list holds the schema of its elements, and null is a map with any keys.
enum FilterSchema {
    static let node: JSONValue = .node(emptyNode, in: "")
    static let check: JSONValue = .check(CatalogCheck(id: ""), on: "", of: nil)
    static let service: JSONValue = extending(.service(emptyService), prefix: "")
    static let agentService: JSONValue = extending(.agentService(emptyService, in: ""), prefix: "")
    /// An element of `catalog/service`.
    static let serviceNode: JSONValue = extending(.offer(emptyNode, emptyService, in: ""), prefix: "Service")
    /// An element of `health/service`.
    static let instance: JSONValue = .object(["Node": node, "Service": service, "Checks": .list([check])])

    private static let emptyNode = CatalogNode(name: "", address: "")
    private static let emptyService = CatalogService(id: "", name: "")
    private static let text: JSONValue = .text("")
    private static let number: JSONValue = .number(0)
    private static let flag: JSONValue = .flag(false)

    private static let upstream: JSONValue = .object([
        "DestinationType": text, "DestinationNamespace": text, "DestinationName": text, "Datacenter": text,
        "LocalBindAddress": text, "LocalBindPort": number, "LocalBindSocketPath": text,
        "LocalBindSocketMode": text, "MeshGateway": .object(["Mode": text]),
    ])
    private static let exposedPath: JSONValue = .object([
        "ListenerPort": number, "Path": text, "LocalPathPort": number, "Protocol": text,
        "ParsedFromCheck": flag,
    ])
    private static let proxy: JSONValue = .object([
        "DestinationServiceName": text, "DestinationServiceID": text, "LocalServiceAddress": text,
        "LocalServicePort": number, "LocalServiceSocketPath": text, "Mode": text,
        "Upstreams": .list([upstream]),
        "MeshGateway": .object(["Mode": text]),
        "Expose": .object(["Checks": flag, "Paths": .list([exposedPath])]),
        "TransparentProxy": .object(["OutboundListenerPort": number, "DialedDirectly": flag]),
    ])

    /// Puts the optional fields of a service first, where they hide any empty field of the same name.
    private static func extending(_ element: JSONValue, prefix: String) -> JSONValue {
        guard case .members(let members) = element else { return element }
        let optional: KeyValuePairs<String, JSONValue> = [
            "Kind": text, "Port": number, "SocketPath": text, "Meta": .null, "TaggedAddresses": .null,
            "Proxy": proxy, "Connect": .object(["Native": flag]),
            "Locality": .object(["Region": text, "Zone": text]),
        ]
        return .members(optional.map { JSONValue.Member(name: prefix + $0.key, value: $0.value) } + members)
    }
}

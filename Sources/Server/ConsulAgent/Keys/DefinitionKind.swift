/// A kind of block in the definition of a service or a check.
enum DefinitionKind: Sendable {
    case service, check, weights, taggedAddress, connect

    /// The fields that Consul knows in this block, in snake case.
    var fields: [String: ValueForm] {
        switch self {
        case .service: Self.serviceFields
        case .check: Self.checkFields
        case .weights: ["passing": .integer, "warning": .integer]
        case .taggedAddress: ["address": .text, "port": .integer]
        case .connect: ["native": .bool, "sidecar_service": .definition(.service)]
        }
    }

    /// The form of a field that is written in snake case or in camel case; nil for an unknown field.
    func form(of name: String) -> ValueForm? {
        let wanted: String = name.lowercased().filter { $0 != "_" }
        return fields.first { $0.key.lazy.filter { $0 != "_" }.elementsEqual(wanted) }?.value
    }

    private static let serviceFields: [String: ValueForm] = [
        "address": .text, "check": .definition(.check), "checks": .definition(.check),
        "connect": .definition(.connect), "enable_tag_override": .bool, "id": .text, "kind": .text,
        "locality": .block, "meta": .map(of: .text), "name": .text, "namespace": .text, "partition": .text,
        "port": .integer, "proxy": .block, "socket_path": .text,
        "tagged_addresses": .map(of: .definition(.taggedAddress)), "tags": .textList, "token": .text,
        "weights": .definition(.weights),
    ]

    private static let checkFields: [String: ValueForm] = [
        "alias_node": .text, "alias_service": .text, "args": .textList, "body": .text, "check_id": .text,
        "deregister_critical_service_after": .duration, "disable_redirects": .bool,
        "docker_container_id": .text, "failures_before_critical": .integer,
        "failures_before_warning": .integer, "grpc": .text, "grpc_use_tls": .bool, "h2ping": .text,
        "h2ping_use_tls": .bool, "header": .map(of: .textList), "http": .text, "id": .text,
        "interval": .duration, "method": .text, "name": .text, "namespace": .text, "notes": .text,
        "os_service": .text, "output_max_size": .integer, "partition": .text, "script_args": .textList,
        "service_id": .text, "shell": .text, "status": .text, "success_before_passing": .integer,
        "tcp": .text, "tcp_use_tls": .bool, "timeout": .duration, "tls_server_name": .text,
        "tls_skip_verify": .bool, "token": .text, "ttl": .duration, "udp": .text,
    ]
}

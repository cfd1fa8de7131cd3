import Coordination
import TextForms

// What a service is to proxies. It is kept and told; nobody here runs one.

extension RequestFields {
    /// For `CatalogService.mesh`.
    package func mesh() throws(ConsulFault) -> String {
        var members: [JSONValue.Member] = []
        if let kind = try text("Kind"), !kind.isEmpty {
            members.append(.init(name: "Kind", value: .text(kind)))
            members += all("Proxy").suffix(1).map { .init(name: "Proxy", value: $0) }
        }
        if all("Connect").last?["Native"] == .flag(true) {
            members.append(.init(name: "Connect", value: .object(["Native": .flag(true)])))
        }
        members += all("Locality").suffix(1).map { .init(name: "Locality", value: $0) }
        // Members of release 0.4 store this text unread, so the path needs no new format of the row.
        if case .text(let path)? = value["SocketPath"], !path.isEmpty {
            members.append(.init(name: "SocketPath", value: .text(path)))
        }
        return members.isEmpty ? "" : String(decoding: JSONValue.members(members).encoded(), as: UTF8.self)
    }

    private static let sidecarPorts: ClosedRange<Int64> = 21000...21255

    /// The registration of the proxy that this one of `service` asks for, with all that its client has left out.
    ///
    /// - Parameter known: what the node has now.
    package func sidecar(
        of service: CatalogService, among known: [CatalogService]
    ) throws(ConsulFault) -> RequestFields? {
        guard let connect = all("Connect").last, let asked = RequestFields(connect).all("SidecarService").last
        else { return nil }
        let (wanted, id) = (RequestFields(asked), CatalogService.sidecarName(of: service.id))
        var port = try wanted.number("Port") ?? 0
        if port == 0 {
            let taken = Set(known.map(\.port) + [service.port])
            let before = known.first { CatalogNames.areSame($0.id, id) }
            guard let free = before?.port ?? Self.sidecarPorts.first(where: { !taken.contains($0) }) else {
                throw ConsulFault(
                    .badRequest, "Invalid SidecarService: no port is left in \(Self.sidecarPorts)")
            }
            port = free
        }
        let proxy = (wanted.all("Proxy").last ?? .null).completed(
            by: .object([
                "DestinationServiceName": .text(service.name), "DestinationServiceID": .text(service.id),
                "LocalServiceAddress": .text("127.0.0.1"), "LocalServicePort": .number(service.port),
            ]))
        let listening = JSONValue.object([
            "Name": .text("Connect Sidecar Listening"), "TCP": .text("127.0.0.1:\(port)"),
            "Interval": .text("10s"),
        ])
        let aliasing = JSONValue.object([
            "Name": .text("Connect Sidecar Aliasing \(service.id)"), "AliasService": .text(service.id),
        ])
        let usual = JSONValue.object([
            "Kind": .text("connect-proxy"), "Name": .text(CatalogService.sidecarName(of: service.name)),
            "Address": .text(service.address), "Tags": .texts(service.tags ?? []),
            "Meta": .pairs(service.meta),
            "Checks": .list(wanted.all("Check").isEmpty ? [listening, aliasing] : []),
        ])
        let fixed = JSONValue.object(["ID": .text(id), "Port": .number(port), "Proxy": proxy])
        return RequestFields(fixed.completed(by: asked).completed(by: usual))
    }
}

extension CatalogService {
    package static func sidecarName(of name: String) -> String { name + "-sidecar-proxy" }

    /// Those of `Kind`, `Proxy`, `Connect`, `Locality` and `SocketPath` that it has.
    package var meshFields: JSONValue {
        mesh.isEmpty ? .null : (try? JSONReader.value(in: Array(mesh.utf8))) ?? .null
    }

    package func isSidecar(of other: String) -> Bool {
        guard CatalogNames.areSame(id, Self.sidecarName(of: other)),
            case .text(let destination)? = meshFields["Proxy"]?["DestinationServiceID"]
        else { return false }
        return CatalogNames.areSame(destination, other)
    }

    /// The service that it stands for as a proxy: who registers it has to have the right to that one as well.
    package var destination: String? {
        if case .text(let name)? = meshFields["Proxy"]?["DestinationServiceName"] { name } else { nil }
    }
}

extension JSONValue {
    /// With those members of `other` of which it says nothing. Go's clients say nothing by null or an empty text.
    fileprivate func completed(by other: JSONValue) -> JSONValue {
        guard case .members(let own) = self else { return other }
        guard case .members(let more) = other else { return self }
        let said = own.filter { $0.value != .null && $0.value != .text("") }
        return .members(said + more.filter { JSONValue.members(said)[$0.name] == nil })
    }
}

import CommandSupport
import ConsulDialect

/// What a server is told of the services that run beside it.
enum RegistrationVerbs {
    static let all: [ConsulVerb] = [
        ConsulVerb(
            name: "services register", form: "[FILE...]",
            abstract: "Register services with the agent.",
            details: """
                Describe one service with the options, or pass files with service definitions in HCL \
                or JSON. The FILE - is standard input.
                """,
            flags: [
                .option("name", .text, "Name of the service. Required unless you pass files."),
                .option("id", .text, "ID of this service instance. Default: the service name."),
                .option("address", .text, "Address of the service. Default: the node's address."),
                .option("port", .unsigned, "Port of the service."),
                .option("tag", .text, "Tag of the service. Can be repeated."),
                .option("meta", .text, "Metadata of the service, as KEY=VALUE. Can be repeated."),
                .option(
                    "tagged-address", .text,
                    "Tagged address of the service, as NAME=HOST:PORT. Can be repeated."),
            ], body: register),
        ConsulVerb(
            name: "services deregister", form: "[FILE...]", abstract: "Deregister services from the agent.",
            details: """
                Select a service with -id, or pass files with service definitions in HCL or JSON.
                """,
            flags: [.option("id", .text, "ID of the service instance to deregister.")], body: deregister),
        ConsulVerb(
            name: "maint", abstract: "Control the maintenance mode of a node or service.",
            details: """
                A node or service in maintenance mode has a critical health check, so DNS does not \
                return it. Without options, the command lists what is in maintenance mode on the \
                agent's node.
                """,
            flags: [
                .option("enable", .bool, "Enable maintenance mode."),
                .option("disable", .bool, "Disable maintenance mode."),
                .option("reason", .text, "Reason to record when maintenance mode is enabled."),
                .option("service", .text, "ID of the service instance to change. Default: the whole node."),
            ], body: maintain),
    ]

    /// The services in a file that a Consul's agent would read.
    private static func services(in path: String) throws(UsageError) -> [JSONValue] {
        let text: String = try VerbLine.text(of: path == "-" ? path : "@" + path)
        let document: JSONValue
        do { document = try HCLReader.value(in: text) } catch {
            throw UsageError(message: "Error parsing \(path): \(error.description)")
        }
        let found = ["service", "services"].flatMap(RequestFields(document).all)
        guard !found.isEmpty else { throw UsageError(message: "\(path) contains no service definition") }
        return found
    }

    private static func register(_ line: VerbLine, _ caller: ConsulCaller) throws {
        var all = try line.words.flatMap(services)
        if let name = line.text("name"), !name.isEmpty {
            guard all.isEmpty else {
                throw UsageError(message: "Service registration takes either -name or files, not both.")
            }
            var fields: [JSONValue.Member] = [.init(name: "Name", value: .text(name))]
            for (flag, field) in [("id", "ID"), ("address", "Address")] {
                if let text = line.text(flag) { fields.append(.init(name: field, value: .text(text))) }
            }
            if let port = line.text("port") { fields.append(.init(name: "Port", value: .number(port))) }
            fields.append(.init(name: "Tags", value: .texts(line.texts("tag"))))
            fields.append(.init(name: "Meta", value: line.pairs("meta")))
            if !line.texts("tagged-address").isEmpty {
                fields.append(.init(name: "TaggedAddresses", value: try taggedAddresses(line)))
            }
            all = [.members(fields)]
        }
        guard !all.isEmpty else {
            throw UsageError(message: "Service registration requires at least one argument or flags.")
        }
        for service in all {
            let name = service.string("Name")
            _ = try caller.ask(
                "agent/service/register", .PUT, body: service.encoded(),
                doing: "Error registering service \"\(name)\"")
            writeAll("Registered service: \(name)\n", to: 1)
        }
    }

    private static func taggedAddresses(_ line: VerbLine) throws(UsageError) -> JSONValue {
        var members: [JSONValue.Member] = []
        for pair in line.pairs("tagged-address").fields {
            let text = pair.value.word
            let colon = text.lastIndex(of: ":") ?? text.endIndex
            let port = text[colon...].dropFirst()
            guard port.isEmpty || UInt16(port) != nil else {
                throw UsageError(message: "Error parsing tagged address \"\(text)\": expected HOST:PORT")
            }
            members.append(
                .init(
                    name: pair.name,
                    value: .object([
                        "Address": .text(String(text[..<colon]).filter { $0 != "[" && $0 != "]" }),
                        "Port": .number(port.isEmpty ? "0" : String(port)),
                    ])))
        }
        return .members(members)
    }

    private static func deregister(_ line: VerbLine, _ caller: ConsulCaller) throws {
        var ids = try line.words.flatMap(services).map { service in
            service.string("ID").isEmpty ? service.string("Name") : service.string("ID")
        }
        if let id = line.text("id"), !id.isEmpty { ids.append(id) }
        guard !ids.isEmpty else {
            throw UsageError(message: "Service deregistration requires at least one argument or -id.")
        }
        for id in ids {
            // The endpoint of the catalog's own clients, which does not mind one that is gone.
            _ = try caller.ask(
                "agent/service/deregister/\(ConsulCaller.escaped(id, keeping: ""))", .PUT,
                doing: "Error deregistering service \"\(id)\"")
            writeAll("Deregistered service: \(id)\n", to: 1)
        }
    }

    // MARK: Maintenance

    private static func maintain(_ line: VerbLine, _ caller: ConsulCaller) throws {
        let (begins, ends) = (line.isTrue("enable"), line.isTrue("disable"))
        guard !(begins && ends) else {
            throw UsageError(message: "Only one of -enable or -disable may be provided")
        }
        let service = line.text("service").flatMap { $0.isEmpty ? nil : $0 }
        guard begins || ends else {
            guard service == nil, line.text("reason") == nil else {
                throw UsageError(
                    message: "-service and -reason require either -enable or -disable")
            }
            return try show(caller)
        }
        let path = service.map { "agent/service/maintenance/\(ConsulCaller.escaped($0, keeping: ""))" }
        let reason = begins ? line.text("reason").map { [("reason", $0)] } ?? [] : []
        _ = try caller.ask(
            path ?? "agent/maintenance", .PUT, [("enable", "\(begins)")] + reason,
            doing:
                "Error \(begins ? "enabling" : "disabling") \(service == nil ? "node" : "service") maintenance"
        )
        let what = service == nil ? "Node" : "Service"
        let whose = service.map { " for \"\($0)\"" } ?? ""
        writeAll("\(what) maintenance is now \(begins ? "enabled" : "disabled")\(whose)\n", to: 1)
    }

    private static func show(_ caller: ConsulCaller) throws {
        let node = try caller.json("agent/self")["Config"]?.string("NodeName") ?? ""
        for check in try caller.json("agent/checks").fields.map(\.value) {
            let (id, reason) = (check.string("CheckID"), check.string("Notes"))
            if id == "_node_maintenance" {
                writeAll("Node:\n  Name:   \(node)\n  Reason: \(reason)\n\n", to: 1)
            } else if id.hasPrefix("_service_maintenance:") {
                writeAll("Service:\n  ID:     \(check.string("ServiceID"))\n  Reason: \(reason)\n\n", to: 1)
            }
        }
    }
}

import ConsulWire
import Coordination
import FileAccess
import TextForms

/// Reads the services and checks that applications had registered with HashiCorp's agent, which keeps one JSON file for
/// each in its `data_dir`. The files are not changed.
enum ConsulDataDirectory {
    static func registrations(in directory: String, warn: (String) -> Void) -> [(
        NodeChange, LocalState.Origin
    )] {
        (files(in: directory + "/services") + files(in: directory + "/checks")).compactMap { (path: String) in
            do {
                let fields = try RequestFields(body: try StateFile.contents(of: path) ?? [])
                return (
                    try change(fields), LocalState.Origin(source: .api, token: try fields.text("Token") ?? "")
                )
            } catch {
                let reason: String? = (error as? ConsulFault)?.text ?? (error as? StateFile.Failure)?.message
                warn("skipped \(path), which Consul's agent has written: \(reason ?? "\(error)")")
                return nil
            }
        }
    }

    /// The last updates of the TTL checks that have not expired, by check ID. Consul keeps them for the checks of
    /// configuration files too.
    ///
    /// - Parameter now: milliseconds since 1970.
    static func ttlUpdates(in directory: String, now: Int64) -> [ItemKey: NodeChange] {
        var updates: [ItemKey: NodeChange] = [:]
        for path: String in files(in: directory + "/checks/state") {
            guard
                let fields: RequestFields = try? RequestFields(body: try StateFile.contents(of: path) ?? []),
                let id: String = try? fields.text("CheckID"), let status: String = try? fields.text("Status"),
                ["passing", "warning", "critical"].contains(status),
                case .number(let expiry)? = fields.value["Expires"], Int64(expiry) ?? 0 > now / 1000
            else { continue }
            updates[ItemKey(id)] = .update(
                check: id, status: status, output: (try? fields.text("Output")) ?? "")
        }
        return updates
    }

    private static func change(_ fields: RequestFields) throws(ConsulFault) -> NodeChange {
        if let service: JSONValue = fields.all("Service").last {
            return .register(try RequestFields(service).agentService().service, [])
        }
        guard let stored: JSONValue = fields.all("Check").last else {
            throw ConsulFault("it defines nothing")
        }
        var health: CatalogCheck = try RequestFields(stored).check()
        guard case .members(let definition)? = fields.value["ChkType"] else {
            // Only maintenance mode has no definition.
            (health.type, health.definition) = (CatalogCheck.maintenanceType, "")
            return .register(nil, [health])
        }
        let identity: [JSONValue.Member] = [
            ("CheckID", health.id), ("Name", health.name), ("Notes", health.notes),
            ("ServiceID", health.serviceID),
        ].map { .init(name: $0.0, value: .text($0.1)) }
        return .register(
            nil, [try RequestFields(.members(definition.map(asDuration) + identity)).separateCheck()])
    }

    /// The files have durations as numbers of nanoseconds.
    private static func asDuration(_ member: JSONValue.Member) -> JSONValue.Member {
        guard ["Interval", "Timeout"].contains(member.name), case .number(let text) = member.value else {
            return member
        }
        return .init(name: member.name, value: .text(text + "ns"))
    }

    private static func files(in directory: String) -> [String] {
        let names: [String] = (try? LocalFile.names(in: directory)) ?? []
        // The names are hashes. This leaves out subdirectories and unfinished files.
        return names.filter { $0.count >= 32 && $0.allSatisfy(\.isHexDigit) }.sorted().map {
            "\(directory)/\($0)"
        }
    }
}

import Coordination
import Endpoints
import TextForms

// The settings that an operator changes for all members at once.
extension AdminServer {
    private static let maxSettingBytes: Int = 16 << 10

    func listSettings() throws -> JSONValue {
        let stored: ClusterSettings = try service.read { try ClusterSettings(from: $0) }
        let rows: [AdminSettingList.Setting] = ClusterSettings.Key.allCases.compactMap {
            (key: ClusterSettings.Key) in
            guard let name: String = key.name else { return nil }
            let flag: String? = host.flagValue(of: key)
            return AdminSettingList.Setting(
                name: name, value: stored[key] ?? flag ?? "",
                source: stored[key] != nil ? "cluster" : flag != nil ? "flag" : "default")
        }
        return AdminSettingList(settings: rows).json
    }

    func setSetting(_ arguments: AdminArguments) async throws -> JSONValue {
        let key: ClusterSettings.Key = try Self.settingKey(arguments)
        guard let value: String = arguments["value"], value.utf8.count <= Self.maxSettingBytes else {
            throw AdminFailure.invalid(
                "the parameter value is required, and takes up to \(Self.maxSettingBytes) bytes")
        }
        if let objection: String = host.objection(toSetting: key, to: value) {
            throw AdminFailure.invalid(objection)
        }
        return try await store(value, for: key)
    }

    func resetSetting(_ arguments: AdminArguments) async throws -> JSONValue {
        try await store(nil, for: try Self.settingKey(arguments))
    }

    private func store(_ value: String?, for key: ClusterSettings.Key) async throws -> JSONValue {
        if ClusterSettings.Key.followedByStandby.contains(key),
            let record: MigrationRecord = try service.read({ try MigrationRecord.read(from: $0) }),
            record.source.kind == SourceKind.synod.rawValue, ![.finished, .aborted].contains(record.phase)
        {
            throw AdminFailure.conflict("this standby takes the setting from its primary; change it there")
        }
        try await call(.command(ClusterSettings.command(setting: key, to: value).command))
        return try listSettings()
    }

    private static func settingKey(_ arguments: AdminArguments) throws -> ClusterSettings.Key {
        let name: String = try arguments.required("name")
        guard let key: ClusterSettings.Key = ClusterSettings.Key.allCases.first(where: { $0.name == name })
        else {
            let names: String = ClusterSettings.Key.allCases.compactMap(\.name).joined(separator: ", ")
            throw AdminFailure.invalid(
                "unknown setting \(AuditEvent.quoted(name)); the settings are \(names)")
        }
        return key
    }
}

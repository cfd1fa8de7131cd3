import CommandSupport
import ConsulCLI
import ConsulDialect
import FoundationEssentials
import Glibc

/// The services and checks that the agent has registered from its configuration. The catalog does not record
/// where a registration came from, so the agent keeps this list in `data_dir`. A restart can then remove what is
/// no longer configured, and leave alone what was registered through the API.
struct RegistrationRecord {
    struct Origin: Equatable {
        /// The service or check whose definition created the item.
        let definition: AgentDefinition.Item
        /// The definition's own token, which is needed to deregister the item after the definition is gone.
        let token: String
    }

    static let fileName: String = "synod-registrations.json"

    var items: [AgentDefinition.Item: Origin] = [:]
    private var saved: [AgentDefinition.Item: Origin] = [:]
    /// If nil, the record lasts only as long as the process.
    private let directory: String?

    init(directory: String?) { self.directory = directory }

    mutating func load() throws(UsageError) {
        guard let directory, case let path = "\(directory)/\(Self.fileName)", access(path, F_OK) == 0 else {
            return
        }
        guard case .list(let rows)? = try? JSONReader.value(in: try ProcessInput.bytes(of: path)) else {
            throw UsageError(message: "\(path) is unreadable or damaged")
        }
        for row in rows {
            guard let item = Self.item(row), let definition = row["Definition"].flatMap(Self.item) else {
                continue
            }
            items[item] = Origin(definition: definition, token: row.string("Token"))
        }
        saved = items
    }

    /// Replaces the file atomically if the items have changed. Only its owner may read it, because of the tokens.
    mutating func save() throws(UsageError) {
        guard let directory, items != saved else { return }
        let rows: [JSONValue] = items.sorted { $0.key.id < $1.key.id }.map { item, origin in
            .object([
                "Kind": .text(item.kind.rawValue), "ID": .text(item.id), "Token": .text(origin.token),
                "Definition": .object([
                    "Kind": .text(origin.definition.kind.rawValue), "ID": .text(origin.definition.id),
                ]),
            ])
        }
        let bytes: [UInt8] = JSONValue.list(rows).encoded(isPretty: true)
        let path: String = "\(directory)/\(Self.fileName)"
        try? FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        let file: Int32 = open(path + ".new", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0o600)
        defer { if file >= 0 { close(file) } }
        guard file >= 0, Self.write(bytes, to: file), fsync(file) == 0, rename(path + ".new", path) == 0
        else {
            throw UsageError(message: "cannot write \(path): \(String(cString: strerror(errno)))")
        }
        let parent: Int32 = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        if parent >= 0 {
            fsync(parent)
            close(parent)
        }
        saved = items
    }

    private static func write(_ bytes: [UInt8], to file: Int32) -> Bool {
        var rest: ArraySlice<UInt8> = bytes[...]
        while !rest.isEmpty {
            let count: Int = rest.withUnsafeBytes { Glibc.write(file, $0.baseAddress, $0.count) }
            guard count > 0 else { return false }
            rest = rest.dropFirst(count)
        }
        return true
    }

    private static func item(_ value: JSONValue) -> AgentDefinition.Item? {
        AgentDefinition.Item.Kind(rawValue: value.string("Kind")).map {
            AgentDefinition.Item($0, value.string("ID"))
        }
    }
}

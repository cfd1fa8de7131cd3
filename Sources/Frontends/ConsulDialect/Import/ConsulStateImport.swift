import Coordination

/// Converts the `state.bin` of a snapshot from HashiCorp's Consul into rows for a restore.
///
/// The file is a MessagePack header followed by records. A record is a type byte and one MessagePack value, whose fields have
/// the names of the HTTP API.
struct ConsulStateImport {
    private enum RecordType: UInt8 {
        case registration = 0
        case key = 2
        case session = 3
        case legacyToken = 4
        case tombstone = 5
        case coordinates = 6
        case query = 7
        case autopilot = 9
        case bootstrap = 11
        case intention = 12
        case caRoot = 13
        case caProvider = 14
        case caConfiguration = 15
        case index = 16
        case token = 17
        case policy = 19
        case configEntry = 22
        case role = 23
        case bindingRule = 25
        case authMethod = 27
        case chunks = 29
        case federationState = 30
        case systemMetadata = 31
    }

    private static let maxRecords: Int = 4_000_000

    var rows: [SnapshotRow] = []
    private(set) var sessions = ImportedSessions()
    /// The number of records that have no counterpart in Synod, by their description.
    private(set) var skipped: [String: Int] = [:]
    var hasTokens: Bool = false
    /// The indexes of all keys and tombstones, which only a migration keeps.
    private(set) var keyIndexes: [KeyIndexImport.Key] = []
    private let keepsIndexes: Bool
    private var authority = ImportedAuthority()

    init(_ state: [UInt8]) throws(ConsulFault) {
        try self.init(MessagePackReader(state), keepsIndexes: false) { _ in }
    }

    /// - Parameter consume: may take the rows so far, after each record.
    init(_ reader: MessagePackReader, keepsIndexes: Bool, consume: (inout [SnapshotRow]) -> Void)
        throws(ConsulFault)
    {
        self.keepsIndexes = keepsIndexes
        var reader: MessagePackReader = reader
        guard (try? reader.nextValue())?["LastIndex"] != nil else {
            throw ConsulFault("the snapshot was written by neither Consul nor Synod")
        }
        var number: Int = 0
        while let type: UInt8 = reader.nextByte() {
            number += 1
            guard number <= Self.maxRecords else {
                throw ConsulFault("the snapshot has more than \(Self.maxRecords) records")
            }
            do { try add(type, reader.nextValue()) } catch {
                throw ConsulFault("cannot restore record \(number) of the snapshot: \(error.text)")
            }
            consume(&rows)
        }
        if let document: CatalogDocument = authority.document {
            rows.append(SnapshotRow(document))
        } else if authority.exists {
            skip("CAs without their key (restart the client agents that use auto_encrypt)")
        }
        // Otherwise anyone could bootstrap the ACL system again.
        if hasTokens { rows.append(SnapshotRow(CatalogDocument(.setting, AccessDesk.beginning, text: ""))) }
    }

    mutating func skip(_ description: String) { skipped[description, default: 0] += 1 }

    private mutating func add(_ type: UInt8, _ record: JSONValue) throws(ConsulFault) {
        var fields: RequestFields { RequestFields(record.withBytesAsText) }
        switch RecordType(rawValue: type) {
        case .key: try addKey(record)
        case .tombstone: try addIndexes(of: record, as: .deleted)
        case .registration: try addRegistration(fields)
        case .query: try addQuery(fields)
        case .token: try addToken(record)
        case .policy: try addPolicy(fields)
        case .role: try addRole(fields)
        case .authMethod: addAuthMethod(fields)
        case .bindingRule: try addBindingRule(fields)
        case .configEntry: try addConfigEntry(record)
        case .session: try sessions.add(fields)
        case .legacyToken: skip("legacy ACL tokens")
        case .intention: skip("intentions")
        case .caRoot: authority.add(root: fields)
        case .caProvider: try authority.add(provider: fields)
        case .caConfiguration:
            authority.clusterID = try fields.text("ClusterID") ?? ""
            skip("configurations of the service mesh's CA")
        case .coordinates: skip("network coordinates")
        case .autopilot: skip("Autopilot configurations")
        // These hold only Consul's own bookkeeping.
        case .bootstrap, .index, .chunks, .federationState, .systemMetadata: break
        case nil: skip("records of type \(type)")
        }
    }

    private static func unsigned(_ name: String, of record: JSONValue) throws(ConsulFault) -> UInt64 {
        guard case .number(let text) = record[name] ?? .number(0), let number = UInt64(text) else {
            throw ConsulFault("\(name) is not an unsigned integer")
        }
        return number
    }

    private mutating func addIndexes(of record: JSONValue, as state: KeyIndexImport.Key.State)
        throws(ConsulFault)
    {
        guard keepsIndexes, let name: [UInt8] = record["Key"]?.rawBytes, !name.isEmpty else { return }
        let created: UInt64 = try Self.unsigned("CreateIndex", of: record)
        let modified: UInt64 = try Self.unsigned("ModifyIndex", of: record)
        let lockIndex: UInt64 = try Self.unsigned("LockIndex", of: record)
        guard
            let key = KeyIndexImport.Key(
                name, state, created: created, modified: modified, lockIndex: lockIndex)
        else { throw ConsulFault("an index of the key is out of range") }
        keyIndexes.append(key)
    }

    private mutating func addKey(_ record: JSONValue) throws(ConsulFault) {
        guard let key: [UInt8] = record["Key"]?.rawBytes, !key.isEmpty else {
            throw ConsulFault("the key is empty")
        }
        let (value, flags): ([UInt8], UInt64) = (
            record["Value"]?.rawBytes ?? [], try Self.unsigned("Flags", of: record)
        )
        var lockIndex: UInt64 = try Self.unsigned("LockIndex", of: record)
        let holder: [UInt8] = record["Session"]?.rawBytes ?? []
        try addIndexes(of: record, as: holder.isEmpty ? .free : .held)
        if !holder.isEmpty {
            let lock = ImportedSessions.Lock(key: key, value: value, flags: flags)
            if sessions.add(lock, to: String(decoding: holder, as: UTF8.self)) {
                // Acquiring the lock adds one.
                lockIndex -= min(lockIndex, 1)
            } else {
                skip("locks whose session is not in the snapshot")
            }
        }
        rows.append(SnapshotRow(key: key, value: value, flags: flags, lockIndex: lockIndex))
    }

    /// Consul writes one record for a node, and then repeats the node with each of its services and checks.
    private mutating func addRegistration(_ fields: RequestFields) throws(ConsulFault) {
        guard try fields.text("PeerName") ?? "" == "" else {
            return skip("catalog entries of peered clusters")
        }
        let node: CatalogNode = try fields.node(meta: "NodeMeta")
        guard !node.name.isEmpty else { throw ConsulFault("the node has no name") }
        if let record: JSONValue = fields.all("Check").first {
            var check: CatalogCheck = try RequestFields(Self.inAPIForm("Definition", of: record)).check()
            if check.id == MemberNodes.check { check.span = MemberNodes.agentGraceMilliseconds }
            rows.append(SnapshotRow(check, on: node.name))
        } else if let record: JSONValue = fields.all("Service").first {
            let service: CatalogService = try RequestFields(Self.inAPIForm("Proxy", of: record)).service()
            guard service.id != MemberNodes.service else { return skip("instances of the consul service") }
            rows.append(SnapshotRow(service, on: node.name))
        } else {
            rows.append(SnapshotRow(node))
        }
    }

    private mutating func addQuery(_ fields: RequestFields) throws(ConsulFault) {
        guard let id = UniqueID(try fields.text("ID") ?? "") else {
            throw ConsulFault("the prepared query has no valid ID")
        }
        let prepared = try PreparedQuery(fields)
        var query = CatalogQuery(id: id)
        (query.name, query.isTemplate) = (try fields.text("Name") ?? "", prepared.isTemplate)
        query.definition = String(decoding: prepared.kept.encoded(), as: UTF8.self)
        guard let session: String = try fields.text("Session"), !session.isEmpty else {
            return rows.append(SnapshotRow(query))
        }
        if !sessions.add(query, to: session) { skip("prepared queries whose session is not in the snapshot") }
    }
}

/// The active CA in a snapshot of HashiCorp's Consul. Running client agents have their `auto_encrypt` certificates from
/// it, so it becomes the `AgentCertificateAuthority`.
private struct ImportedAuthority {
    private var activeRoot: RequestFields?
    /// The private keys of the built-in provider, by their root certificate without white space.
    private var keys: [String: String] = [:]
    var clusterID: String = ""

    var exists: Bool { activeRoot != nil }

    mutating func add(root: RequestFields) { if root.value["Active"] == .flag(true) { activeRoot = root } }

    mutating func add(provider: RequestFields) throws(ConsulFault) {
        // In a secondary datacenter, the key belongs to an intermediate certificate.
        guard try provider.text("IntermediateCert") ?? "" == "" else { return }
        let certificate: String = try provider.text("RootCert") ?? ""
        keys[certificate.filter { !$0.isWhitespace }] = try provider.text("PrivateKey")
    }

    /// Nil unless the snapshot has a usable key for the root. Providers such as Vault keep the key themselves.
    var document: CatalogDocument? {
        guard let root: RequestFields = activeRoot, let certificate: String = try? root.text("RootCert"),
            let key: String = keys[certificate.filter { !$0.isWhitespace }], UniqueID(clusterID) != nil,
            AgentCertificateAuthority.isUsable(certificate: certificate, key: key)
        else { return nil }
        return CatalogDocument(
            .setting, AgentCertificateAuthority.documentName,
            json: .object([
                "Certificate": .text(certificate), "Key": .text(key), "ClusterID": .text(clusterID),
                "KeyType": root.value["PrivateKeyType"] ?? .null,
                "KeyBits": root.value["PrivateKeyBits"] ?? .null,
            ]))
    }
}

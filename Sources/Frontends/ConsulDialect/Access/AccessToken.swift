import Coordination

/// What a client shows to say who it is.
struct AccessToken {
    /// By which operators speak of it.
    let accessor: String
    let secret: String
    var description = ""
    var grants = AccessGrants()
    var isLocal = false
    /// Of whoever logged in: how.
    var method = ""
    /// Seconds since 1970.
    var created = Timestamp.now
    /// The same; 0 for never.
    var expires: UInt64 = 0

    static let anonymous = "00000000-0000-0000-0000-000000000002"
    static let anonymousSecret = "anonymous"

    init(accessor: String = Self.newID(), secret: String = Self.newID()) {
        (self.accessor, self.secret) = (accessor, secret)
    }

    static func newID() -> String {
        "\(UniqueID(high: .random(in: 0...UInt64.max), low: .random(in: 0...UInt64.max)))"
    }

    init(_ document: CatalogDocument, in reader: CatalogReader) throws {
        let fields = RequestFields(.kept(document))
        accessor = try fields.text("AccessorID") ?? document.name
        secret = document.alias
        description = try fields.text("Description") ?? ""
        isLocal = fields.value["Local"] == .flag(true)
        method = try fields.text("AuthMethod") ?? ""
        created = UInt64(clamping: try fields.number("Created") ?? 0)
        // A negative time can come from a restored snapshot. It lies in the past, whereas 0 means never.
        expires = UInt64(exactly: try fields.number("Expires") ?? 0) ?? 1
        grants = try AccessGrants(fields, in: reader, skipsAbsent: true)
    }

    var isOver: Bool { expires > 0 && expires <= Timestamp.now }

    func document(in reader: CatalogReader) throws -> CatalogDocument {
        let members: [JSONValue.Member] = [
            .init(name: "AccessorID", value: .text(accessor)),
            .init(name: "Description", value: .text(description)),
            .init(name: "Local", value: .flag(isLocal)),
            .init(name: "AuthMethod", value: .text(method)), .init(name: "Created", value: .number(created)),
            .init(name: "Expires", value: .number(expires)),
        ]
        let value = JSONValue.members(members + (try grants.members(in: reader)))
        var document = CatalogDocument(
            .token, accessor.lowercased(), text: String(decoding: value.encoded(), as: UTF8.self))
        document.alias = secret
        return document
    }

    /// - Parameter document: as which it is kept.
    func json(_ document: CatalogDocument, in reader: CatalogReader, showsSecret: Bool = true) throws
        -> JSONValue
    {
        var members: [JSONValue.Member] = [
            .init(name: "AccessorID", value: .text(accessor)),
            .init(name: "SecretID", value: .text(showsSecret ? secret : "<hidden>")),
            .init(name: "Description", value: .text(description)),
        ]
        members += try grants.members(in: reader)
        members.append(.init(name: "Local", value: .flag(isLocal)))
        if !method.isEmpty { members.append(.init(name: "AuthMethod", value: .text(method))) }
        if expires > 0 {
            members.append(.init(name: "ExpirationTime", value: .text(Timestamp.text(expires))))
        }
        members.append(.init(name: "CreateTime", value: .text(Timestamp.text(created))))
        return .members(members + JSONValue.versions(of: document))
    }
}

extension JSONValue {
    /// By which clients tell one version of a document from another.
    static func versions(of document: CatalogDocument) -> [Member] {
        // FNV-1a: nobody is to be kept from making two alike.
        let hash = document.text.utf8.reduce(0xCBF2_9CE4_8422_2325 as UInt64) {
            ($0 ^ UInt64($1)) &* 0x100_0000_01B3
        }
        return [
            Member(name: "Hash", value: .bytes(withUnsafeBytes(of: hash.bigEndian) { Array($0) })),
            Member(name: "CreateIndex", value: .number(document.created)),
            Member(name: "ModifyIndex", value: .number(document.modified)),
        ]
    }
}

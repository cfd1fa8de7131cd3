import Coordination

// Tests on the fields of stored rows.

extension UnsafeRawBufferPointer {
    var text: String { String(decoding: self, as: UTF8.self) }

    /// The key of this name; see `CatalogNames.identity`.
    var identity: [UInt8] {
        var key: [UInt8] = []
        CatalogNames.appendIdentity(of: self, to: &key)
        return key
    }

    func equals(_ other: UnsafeRawBufferPointer) -> Bool {
        count == other.count && compareBytes(self, other) == 0
    }

    func equals(_ text: String) -> Bool {
        var text: String = text
        return text.withUTF8 { equals(UnsafeRawBufferPointer($0)) }
    }

    /// As `CatalogNames.areSame`. It allocates only if the names first differ in a letter's case or beyond ASCII.
    func isSameName(as other: UnsafeRawBufferPointer) -> Bool {
        for place: Int in 0..<Swift.min(count, other.count) where self[place] != other[place] {
            let (one, two): (UInt8, UInt8) = (self[place], other[place])
            return (one | two >= 0x80 || one ^ two == 0x20 || one | two == 1) && identity == other.identity
        }
        return count == other.count
    }
}

extension StoredList {
    var texts: [String] {
        var rest: StoredList = self
        return (0..<count).map { _ in rest.nextString().text }
    }
}

extension NodeRow {
    func has(_ wanted: [CatalogPair]) throws -> Bool {
        try wanted.isEmpty || decoded().has(wanted)
    }
}

extension ServiceRow {
    func has(tags wanted: [String]) -> Bool {
        guard !wanted.isEmpty else { return true }
        let present: Set<[UInt8]> = Set((tags?.texts ?? []).map(CatalogNames.identity(of:)))
        return wanted.allSatisfy { present.contains(CatalogNames.identity(of: $0)) }
    }
}

extension [CheckRow] {
    /// As `ServiceInstance.isWell`.
    func areWell(onlyPassing: Bool) -> Bool {
        allSatisfy {
            onlyPassing ? $0.status.equals(CatalogCheck.passing) : !$0.status.equals(CatalogCheck.critical)
        }
    }
}

extension AccessRights {
    func allowsReading(_ subject: Subject, _ name: UnsafeRawBufferPointer) -> Bool {
        isUnlimited || allows(.read, subject, [UInt8](name))
    }
}

extension JSONValue {
    /// A check with at least the named fields, which is all that a filter on those fields looks at.
    static func check(_ check: CheckRow, on node: NodeRow, of service: ServiceRow?, fields: [String]) throws
        -> JSONValue
    {
        var members: [Member] = []
        for name: String in fields {
            let value: JSONValue
            switch name {
            case "Status": value = .text(check.status.text)
            case "Output": value = .text(check.output.text)
            case "Node": value = .text(node.name.text)
            case "CheckID": value = .text(check.id.text)
            case "Name": value = .text(check.name.text)
            case "Notes": value = .text(check.notes.text)
            case "Type": value = .text(check.type.text)
            case "ServiceID": value = .text(check.serviceID.text)
            case "ServiceName": value = .text(service?.name.text ?? "")
            case "ServiceTags": value = .texts(service?.tags?.texts ?? [])
            default: return .check(try check.decoded(), on: node.name.text, of: try service?.decoded())
            }
            members.append(Member(name: name, value: value))
        }
        return .members(members)
    }

    /// An element of `health/service` with only the named fields.
    static func instance(
        _ node: NodeRow, _ service: ServiceRow, _ checks: [CheckRow], in datacenter: String, fields: [String]
    ) throws -> JSONValue {
        .members(
            try fields.map { name in
                if name == "Node" {
                    return Member(name: name, value: .node(try node.decoded(), in: datacenter))
                }
                let decoded: CatalogService = try service.decoded()
                if name == "Service" { return Member(name: name, value: .service(decoded)) }
                let forms: [JSONValue] = try checks.map {
                    .check(try $0.decoded(), on: node.name.text, of: $0.serviceID.isEmpty ? nil : decoded)
                }
                return Member(name: name, value: .list(forms))
            })
    }
}

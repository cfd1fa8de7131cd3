import Automata

extension UserCommand {
    /// 12 is `ActingCommand`'s.
    private enum Tag: UInt8 {
        case enable = 1
        case disable, addUser, deleteUser, setPassword, grantRole, revokeRole
        case addRole, deleteRole, grantPermission, revokePermission
    }

    static func isEnabling(_ payload: UnsafeRawBufferPointer) -> Bool { payload.first == Tag.enable.rawValue }

    public init(decoding payload: UnsafeRawBufferPointer, version: UInt8) throws {
        guard version == Self.currentVersion else { throw CommandDecodingError.unknownVersion(version) }
        var decoder = CommandDecoder(payload)
        guard let tag = Tag(rawValue: try decoder.byte()) else { throw CommandDecodingError.malformed }
        switch tag {
        case .enable: self = .enable(tokenKey: try decoder.string())
        case .disable: self = .disable
        case .addUser:
            let name = try decoder.string()
            self = .addUser(name, passwordHash: try decoder.flags(below: 2) == 1 ? try decoder.string() : nil)
        case .deleteUser: self = .deleteUser(try decoder.string())
        case .setPassword: self = .setPassword(try decoder.string(), hash: try decoder.string())
        case .grantRole: self = .grantRole(try decoder.string(), to: try decoder.string())
        case .revokeRole: self = .revokeRole(try decoder.string(), from: try decoder.string())
        case .addRole: self = .addRole(try decoder.string())
        case .deleteRole: self = .deleteRole(try decoder.string())
        case .grantPermission:
            self = .grantPermission(try KeyPermission(from: &decoder), to: try decoder.string())
        case .revokePermission:
            self = .revokePermission(try KeyRange(from: &decoder), from: try decoder.string())
        }
        try decoder.end()
    }

    public func encoded() -> [UInt8] {
        var encoder = CommandEncoder(capacity: 96)
        func write(_ tag: Tag, _ strings: [UInt8]...) {
            encoder.write(tag.rawValue)
            for string in strings { encoder.write(string) }
        }
        switch self {
        case .enable(let key): write(.enable, key)
        case .disable: write(.disable)
        case .addUser(let name, let hash):
            write(.addUser, name)
            encoder.write(hash == nil ? UInt8(0) : 1)
            if let hash { encoder.write(hash) }
        case .deleteUser(let name): write(.deleteUser, name)
        case .setPassword(let name, let hash): write(.setPassword, name, hash)
        case .grantRole(let role, let user): write(.grantRole, role, user)
        case .revokeRole(let role, let user): write(.revokeRole, role, user)
        case .addRole(let name): write(.addRole, name)
        case .deleteRole(let name): write(.deleteRole, name)
        case .grantPermission(let permission, let role):
            write(.grantPermission)
            permission.encode(into: &encoder)
            encoder.write(role)
        case .revokePermission(let range, let role):
            write(.revokePermission)
            range.encode(into: &encoder)
            encoder.write(role)
        }
        return encoder.bytes
    }
}

extension KeyPermission {
    func encode(into encoder: inout CommandEncoder) {
        encoder.write(kind.rawValue)
        range.encode(into: &encoder)
    }

    init(from decoder: inout CommandDecoder) throws {
        guard let kind = Kind(rawValue: try decoder.byte()) else { throw CommandDecodingError.malformed }
        self.init(kind, try KeyRange(from: &decoder))
    }
}

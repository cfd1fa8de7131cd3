import Automata

extension TreeCommand {
    private enum Tag: UInt8 {
        case openSession = 1
        case resumeSession, closeSession, change, collect, mirror, configure
    }

    static func closesSession(_ payload: UnsafeRawBufferPointer) -> Bool {
        payload.first == Tag.closeSession.rawValue
    }

    public init(decoding payload: UnsafeRawBufferPointer, version: UInt8) throws {
        guard version == Self.currentVersion else { throw CommandDecodingError.unknownVersion(version) }
        var decoder = CommandDecoder(payload)
        guard let tag = Tag(rawValue: try decoder.byte()) else { throw CommandDecodingError.malformed }
        switch tag {
        case .openSession:
            self = .openSession(milliseconds: try decoder.signedNumber(), password: try decoder.string())
        case .resumeSession:
            self = .resumeSession(
                SessionID(try decoder.signedNumber()), milliseconds: try decoder.signedNumber(),
                password: try decoder.string())
        case .closeSession:
            self = .closeSession(
                SessionID(try decoder.signedNumber()), attachment: try decoder.signedNumber())
        case .change: self = .change(try TreeChangeRequest(from: &decoder))
        case .collect:
            self = .collect(try decoder.elements { try $0.string() }, at: try decoder.signedNumber())
        case .mirror: self = .mirror(try decoder.string())
        case .configure: self = .configure(try decoder.string(), at: try decoder.signedNumber())
        }
        try decoder.end()
    }

    public func encoded() -> [UInt8] {
        switch self {
        case .openSession(let span, let password):
            var encoder = CommandEncoder(capacity: 32)
            encoder.write(Tag.openSession.rawValue)
            encoder.write(span)
            encoder.write(password)
            return encoder.bytes
        case .resumeSession(let session, let span, let password):
            var encoder = CommandEncoder(capacity: 40)
            encoder.write(Tag.resumeSession.rawValue)
            encoder.write(session.rawValue)
            encoder.write(span)
            encoder.write(password)
            return encoder.bytes
        case .closeSession(let session, let attachment):
            var encoder = CommandEncoder(capacity: 24)
            encoder.write(Tag.closeSession.rawValue)
            encoder.write(session.rawValue)
            encoder.write(attachment)
            return encoder.bytes
        case .change(let request):
            var encoder = CommandEncoder(capacity: request.byteEstimate)
            encoder.write(Tag.change.rawValue)
            request.write(to: &encoder)
            return encoder.bytes
        case .collect(let paths, let time):
            var encoder = CommandEncoder(capacity: paths.reduce(16) { $0 + $1.count + 2 })
            encoder.write(Tag.collect.rawValue)
            encoder.write(paths) { $0.write($1) }
            encoder.write(time)
            return encoder.bytes
        case .mirror(let prefix):
            var encoder = CommandEncoder(capacity: 2 + prefix.count)
            encoder.write(Tag.mirror.rawValue)
            encoder.write(prefix)
            return encoder.bytes
        case .configure(let text, let time):
            var encoder = CommandEncoder(capacity: 16 + text.count)
            encoder.write(Tag.configure.rawValue)
            encoder.write(text)
            encoder.write(time)
            return encoder.bytes
        }
    }
}

extension TreeChangeRequest {
    private struct Flags: OptionSet {
        let rawValue: UInt8
        static let isSuperuser = Flags(rawValue: 1)
        static let enforcesQuotas = Flags(rawValue: 2)
    }

    fileprivate init(from decoder: inout CommandDecoder) throws {
        let flags = Flags(rawValue: try decoder.flags(below: 4))
        let time = try decoder.signedNumber()
        var actor = TreeActor(
            session: SessionID(try decoder.signedNumber()), attachment: try decoder.signedNumber(),
            identities: try decoder.elements { try $0.identity() })
        actor.isSuperuser = flags.contains(.isSuperuser)
        actor.number = try decoder.signedNumber()
        actor.predecessor = try decoder.signedNumber()
        self.init(try decoder.elements { try TreeOperation(from: &$0) }, by: actor, at: time)
        enforcesQuotas = flags.contains(.enforcesQuotas)
    }

    fileprivate func write(to encoder: inout CommandEncoder) {
        var flags: Flags = []
        if actor.isSuperuser { flags.insert(.isSuperuser) }
        if enforcesQuotas { flags.insert(.enforcesQuotas) }
        encoder.write(flags.rawValue)
        encoder.write(time)
        encoder.write(actor.session.rawValue)
        encoder.write(actor.attachment)
        encoder.write(actor.identities) { $0.write($1) }
        encoder.write(actor.number)
        encoder.write(actor.predecessor)
        encoder.write(operations) { $1.write(to: &$0) }
    }

    /// Enough for nearly all.
    fileprivate var byteEstimate: Int {
        operations.reduce(96) { total, operation in
            switch operation {
            case .create(let create): total + create.path.count + (create.data?.count ?? 0) + 48
            case .setData(let path, let data, _): total + path.count + (data?.count ?? 0) + 24
            case .delete(let path, _), .setAccess(let path, _, _), .check(let path, _), .collect(let path):
                total + path.count + 24
            }
        }
    }
}

extension TreeOperation {
    private enum Tag: UInt8 {
        case create = 1
        case delete, setData, setAccess, check, collect
    }

    /// Kinds of nodes, and that a number is appended to the path.
    private static let sequential: UInt8 = 4

    fileprivate init(from decoder: inout CommandDecoder) throws {
        guard let tag = Tag(rawValue: try decoder.byte()) else { throw CommandDecodingError.malformed }
        let path = try decoder.string()
        switch tag {
        case .create:
            let kind = try decoder.flags(below: 8)
            let data = try decoder.optionalString()
            let access = try decoder.access()
            self = .create(
                Create(
                    path: path, data: data, access: access,
                    kind: try NodeKind(kind & 3, from: &decoder), isSequential: kind & Self.sequential != 0))
        case .delete: self = .delete(path, version: try decoder.optionalNumber())
        case .setData:
            let data = try decoder.optionalString()
            self = .setData(path, data, version: try decoder.optionalNumber())
        case .setAccess:
            let access = try decoder.access()
            self = .setAccess(path, access, version: try decoder.optionalNumber())
        case .check: self = .check(path, version: try decoder.optionalNumber())
        case .collect: self = .collect(path)
        }
    }

    fileprivate func write(to encoder: inout CommandEncoder) {
        func begin(_ tag: Tag, _ path: [UInt8]) {
            encoder.write(tag.rawValue)
            encoder.write(path)
        }
        switch self {
        case .create(let create):
            begin(.create, create.path)
            encoder.write(create.kind.number | (create.isSequential ? Self.sequential : 0))
            encoder.write(optional: create.data)
            encoder.write(create.access)
            if case .timed(let span) = create.kind { encoder.write(span) }
        case .delete(let path, let version):
            begin(.delete, path)
            encoder.write(optional: version)
        case .setData(let path, let data, let version):
            begin(.setData, path)
            encoder.write(optional: data)
            encoder.write(optional: version)
        case .setAccess(let path, let access, let version):
            begin(.setAccess, path)
            encoder.write(access)
            encoder.write(optional: version)
        case .check(let path, let version):
            begin(.check, path)
            encoder.write(optional: version)
        case .collect(let path): begin(.collect, path)
        }
    }
}

extension NodeKind {
    fileprivate var number: UInt8 {
        switch self {
        case .persistent: 0
        case .ephemeral: 1
        case .container: 2
        case .timed: 3
        }
    }

    fileprivate init(_ number: UInt8, from decoder: inout CommandDecoder) throws {
        switch number {
        case 0: self = .persistent
        case 1: self = .ephemeral
        case 2: self = .container
        default: self = .timed(try decoder.signedNumber())
        }
    }
}

// What may be nil has a byte before it: 0, or 1 and the value.
extension CommandEncoder {
    fileprivate mutating func write(optional number: Int64?) {
        write(UInt8(number == nil ? 0 : 1))
        if let number { write(number) }
    }

    fileprivate mutating func write(optional string: [UInt8]?) {
        write(UInt8(string == nil ? 0 : 1))
        if let string { write(string) }
    }
}

extension CommandDecoder {
    fileprivate mutating func optionalNumber() throws(CommandDecodingError) -> Int64? {
        try flags(below: 2) == 0 ? nil : try signedNumber()
    }

    fileprivate mutating func optionalString() throws(CommandDecodingError) -> [UInt8]? {
        try flags(below: 2) == 0 ? nil : try string()
    }
}

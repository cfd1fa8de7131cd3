import Automata

// A tag, and then what the command has, in order. Keys and values stand behind their length.

extension CatalogCommand {
    private enum Tag: UInt8 {
        case key, transaction, createSession, renewSession, endSession, tellTime, register, deregister,
            updateCheck, fire, setQuery, removeQuery, changeDocuments, restore
    }

    /// A session may depend on a check with a TTL.
    static func isRenewal(_ payload: UnsafeRawBufferPointer) -> Bool {
        [.renewSession, .updateCheck].contains(payload.first.flatMap(Tag.init))
    }

    static func mayDeleteOrRestore(_ payload: UnsafeRawBufferPointer) -> Bool {
        switch payload.first.flatMap(Tag.init) {
        case .key?, .transaction?, .endSession?, .restore?: true
        default: false
        }
    }

    public init(decoding payload: UnsafeRawBufferPointer, version: UInt8) throws {
        var decoder = CommandDecoder(payload)
        guard let tag = Tag(rawValue: try decoder.byte()) else { throw CommandDecodingError.malformed }
        switch tag {
        case .key:
            let fence = try decoder.flags(below: 2) == 1 ? try decoder.number() : nil
            self = .key(try decoder.keyOperation(), fence: fence)
        case .transaction:
            self = .transaction(
                try decoder.elements {
                    try $0.flags(below: 2) == 0
                        ? .key(try $0.keyOperation()) : .place(try $0.placeOperation())
                })
        case .createSession: self = .createSession(try decoder.uniqueID(), try decoder.catalogSession())
        case .renewSession: self = .renewSession(try decoder.uniqueID())
        case .endSession: self = .endSession(try decoder.uniqueID())
        case .tellTime:
            self = .tellTime(
                from: try decoder.number(), to: try decoder.number(), seen: try decoder.signedNumber())
        case .register:
            var registration = CatalogRegistration(try decoder.catalogNode())
            registration.keepsNode = try decoder.flags(below: 2) == 1
            registration.service = try decoder.flags(below: 2) == 1 ? try decoder.catalogService() : nil
            registration.checks = try decoder.elements { try $0.catalogCheck() }
            self = .register(registration)
        case .deregister:
            let node = try decoder.text()
            let service = try decoder.flags(below: 2) == 1 ? try decoder.text() : nil
            self = .deregister(
                node: node, service: service,
                check: try decoder.flags(below: 2) == 1 ? try decoder.text() : nil)
        case .updateCheck:
            self = .updateCheck(
                node: try decoder.text(), check: try decoder.text(), status: try decoder.text(),
                output: try decoder.text())
        case .fire: self = .fire(try decoder.catalogEvent())
        case .setQuery:
            let isNew = try decoder.flags(below: 2) == 1
            self = .setQuery(try decoder.catalogQuery(), isNew: isNew)
        case .removeQuery: self = .removeQuery(try decoder.uniqueID())
        case .restore: self = .restore(try decoder.snapshotPart())
        case .changeDocuments: self = .changeDocuments(try decoder.elements { try $0.documentChange() })
        }
        try decoder.end()
    }

    public func encoded() -> [UInt8] {
        var encoder = CommandEncoder(capacity: 64)
        func write(_ tag: Tag) { encoder.write(tag.rawValue) }
        switch self {
        case .key(let operation, let fence):
            write(.key)
            encoder.write(fence == nil ? UInt8(0) : 1)
            if let fence { encoder.write(fence) }
            encoder.write(operation)
        case .transaction(let operations):
            write(.transaction)
            encoder.write(operations) { encoder, operation in
                switch operation {
                case .key(let operation):
                    encoder.write(UInt8(0))
                    encoder.write(operation)
                case .place(let operation):
                    encoder.write(UInt8(1))
                    encoder.write(operation)
                }
            }
        case .createSession(let id, let session):
            write(.createSession)
            encoder.write(id)
            encoder.write(session)
        case .renewSession(let id):
            write(.renewSession)
            encoder.write(id)
        case .endSession(let id):
            write(.endSession)
            encoder.write(id)
        case .tellTime(let before, let now, let seen):
            write(.tellTime)
            encoder.write(before)
            encoder.write(now)
            encoder.write(seen)
        case .register(let registration):
            write(.register)
            encoder.write(registration.node)
            encoder.write(registration.keepsNode ? UInt8(1) : 0)
            encoder.write(registration.service == nil ? UInt8(0) : 1)
            if let service = registration.service { encoder.write(service) }
            encoder.write(registration.checks) { $0.write($1) }
        case .deregister(let node, let service, let check):
            write(.deregister)
            encoder.write(node)
            for id in [service, check] {
                encoder.write(id == nil ? UInt8(0) : 1)
                if let id { encoder.write(id) }
            }
        case .updateCheck(let node, let check, let status, let output):
            write(.updateCheck)
            for text in [node, check, status, output] { encoder.write(text) }
        case .fire(let event):
            write(.fire)
            encoder.write(event)
        case .setQuery(let query, let isNew):
            write(.setQuery)
            encoder.write(isNew ? UInt8(1) : 0)
            encoder.write(query)
        case .removeQuery(let id):
            write(.removeQuery)
            encoder.write(id)
        case .restore(let part):
            write(.restore)
            encoder.write(part)
        case .changeDocuments(let changes):
            write(.changeDocuments)
            encoder.write(changes) { $0.write($1) }
        }
        return encoder.bytes
    }
}

private enum OperationTag: UInt8 {
    case put, putAtIndex, acquire, release, delete, deleteAtIndex, deleteTree
    case get, getOrEmpty, getTree, checkIndex, checkSession, checkAbsence
}

extension CommandEncoder {
    fileprivate mutating func write(_ id: UniqueID) { writeRest(id.tableKey) }

    fileprivate mutating func write(_ operation: KeyOperation) {
        func tag(_ tag: OperationTag, _ key: [UInt8]) {
            write(tag.rawValue)
            write(key)
        }
        switch operation {
        case .put(let key, let value, let flags, let condition):
            switch condition {
            case .none: tag(.put, key)
            case .index(let index):
                tag(.putAtIndex, key)
                write(index)
            case .acquired(let session):
                tag(.acquire, key)
                write(session)
            case .released(let session):
                tag(.release, key)
                write(session)
            }
            write(flags)
            write(value)
        case .delete(let key, let index):
            tag(index == nil ? .delete : .deleteAtIndex, key)
            if let index { write(index) }
        case .deleteTree(let prefix): tag(.deleteTree, prefix)
        case .get(let key, let orEmpty): tag(orEmpty ? .getOrEmpty : .get, key)
        case .getTree(let prefix): tag(.getTree, prefix)
        case .checkIndex(let key, let index):
            tag(.checkIndex, key)
            write(index)
        case .checkSession(let key, let session):
            tag(.checkSession, key)
            write(session)
        case .checkAbsence(let key): tag(.checkAbsence, key)
        }
    }
}

extension CommandDecoder {
    fileprivate mutating func uniqueID() throws(CommandDecodingError) -> UniqueID {
        UniqueID(high: try bigEndian(), low: try bigEndian())
    }

    fileprivate mutating func keyOperation() throws -> KeyOperation {
        guard let tag = OperationTag(rawValue: try byte()) else { throw CommandDecodingError.malformed }
        let key = try string()
        func put(_ condition: KeyOperation.Condition, _ reader: inout CommandDecoder) throws -> KeyOperation {
            let flags = try reader.number()
            return .put(key, value: try reader.string(), flags: flags, condition)
        }
        switch tag {
        case .put: return try put(.none, &self)
        case .putAtIndex:
            let index = try number()
            return try put(.index(index), &self)
        case .acquire:
            let session = try uniqueID()
            return try put(.acquired(by: session), &self)
        case .release:
            let session = try uniqueID()
            return try put(.released(by: session), &self)
        case .delete: return .delete(key, index: nil)
        case .deleteAtIndex: return .delete(key, index: try number())
        case .deleteTree: return .deleteTree(key)
        case .get: return .get(key, orEmpty: false)
        case .getOrEmpty: return .get(key, orEmpty: true)
        case .getTree: return .getTree(key)
        case .checkIndex: return .checkIndex(key, try number())
        case .checkSession: return .checkSession(key, try uniqueID())
        case .checkAbsence: return .checkAbsence(key)
        }
    }
}

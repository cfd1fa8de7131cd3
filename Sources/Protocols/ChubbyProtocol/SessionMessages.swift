import ProtobufWire

// What keeps a session alive. `proto/chubby.proto` says what each field means.

package struct Caller: CodedMessage {
    package var session: UInt64 = 0
    package var secret: UInt64 = 0
    package var epoch: UInt64 = 0

    package init() {}
    package init(session: UInt64, secret: UInt64, epoch: UInt64) {
        (self.session, self.secret, self.epoch) = (session, secret, epoch)
    }

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "session", &session)
        coder.code(2, "secret", &secret)
        coder.code(3, "epoch", &epoch)
    }
}

package struct KeepAlive: CodedMessage {
    package var caller = Caller()
    package var number: UInt64 = 0
    package var acknowledged: UInt64 = 0
    package var principal = ""
    package var keepsWhenIdle = false
    package var ends = false
    package var holdMillis: UInt64 = 0

    package init() {}

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "caller", &caller)
        coder.code(2, "number", &number)
        coder.code(3, "acknowledged", &acknowledged)
        coder.code(4, "principal", &principal)
        coder.code(5, "keepWhenIdle", &keepsWhenIdle)
        coder.code(6, "end", &ends)
        coder.code(7, "holdMillis", &holdMillis)
    }
}

package struct SessionUpdate: CodedMessage {
    package var caller = Caller()
    package var answers: UInt64 = 0
    package var leaseMillis: UInt64 = 0
    package var notices: [Notice] = []
    package var hasEnded = false
    package var cell = ""

    package init() {}

    package static func ended(_ caller: Caller) -> SessionUpdate {
        var update = SessionUpdate()
        (update.caller, update.hasEnded) = (caller, true)
        return update
    }

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "caller", &caller)
        coder.code(2, "answers", &answers)
        coder.code(3, "leaseMillis", &leaseMillis)
        coder.code(4, "notices", &notices)
        coder.code(5, "ended", &hasEnded)
        coder.code(6, "cell", &cell)
    }
}

package struct Notice: CodedMessage {
    package enum Kind: UInt64, CodedEnumeration {
        case failOver, invalidateNode, invalidateListing
        case contentsModified, childAdded, childRemoved, childModified, handleInvalid, lockAcquired,
            lockConflict
    }

    package var number: UInt64 = 0
    package var kind = Kind.failOver
    package var path = CellPath(bytes: [])
    package var handle: UInt64 = 0

    package init() {}
    package init(_ kind: Kind, _ path: CellPath = .root, handle: UInt64 = 0) {
        (self.kind, self.path, self.handle) = (kind, path, handle)
    }

    package init(invalidating key: CacheKey) {
        self.init(key.isListing ? .invalidateListing : .invalidateNode, key.path)
    }

    package var invalidated: CacheKey? {
        kind == .invalidateNode ? .node(path) : kind == .invalidateListing ? .listing(path) : nil
    }

    package mutating func fields(_ coder: inout some FieldCoder) {
        coder.code(1, "number", &number)
        coder.code(2, "kind", &kind)
        coder.code(3, "path", &path)
        coder.code(4, "handleNumber", &handle)
    }
}

extension FieldCoder {
    package mutating func code(_ number: Int, _ name: StaticString, _ path: inout CellPath) {
        var text = path.description
        code(number, name, &text)
        path = CellPath(bytes: Array(text.utf8))
    }
}

import Automata
import Coordination

/// One change of the tree as a client asks for it, alone or in a `multi`.
struct WantedChange: Hashable {
    var operation: TreeOperation
    /// Whether a node that is made is answered with its stat, and not with its path alone.
    var wantsStat = false
}

extension JuteReader {
    /// One change that stands alone. The opcode is one of a change.
    mutating func change(_ opcode: Opcode) throws(RequestFault) -> WantedChange {
        switch opcode {
        case .create, .create2, .createContainer, .createTTL:
            let (change, isPossible) = try creation(opcode)
            guard isPossible else { throw .badArguments }
            return change
        case .delete: return WantedChange(operation: .delete(try path(), version: try version()))
        case .setData:
            // Of no path the tree says what it says of one that is none.
            return WantedChange(
                operation: .setData(try buffer() ?? [], try buffer(), version: try version()))
        case .setACL:
            return WantedChange(
                operation: .setAccess(try path(), try accessEntries(), version: try version()))
        case .check: return WantedChange(operation: .check(try path(), version: try version()))
        // ZooKeeper 3.9.5 checks no ACL here, which would let any client delete any znode without children.
        case .deleteContainer: return WantedChange(operation: .delete(try path(), version: nil))
        default: throw .unknownOpcode
        }
    }

    /// The changes of a `multi`.
    mutating func changes() throws(RequestFault) -> [WantedChange] {
        var changes: [WantedChange] = []
        while let opcode = try nextOperation() {
            switch opcode {
            case .create, .create2, .createContainer, .createTTL:
                var (change, isPossible) = try creation(opcode, isInMulti: true)
                // That it cannot be is an outcome like others, and those before it may have one of their own: the tree
                // is to say it, as it does of a path that is none.
                if !isPossible { change.operation = .create(.init(path: [], access: [])) }
                changes.append(change)
            case .delete, .setData, .check: changes.append(try change(opcode))
            case .getData, .getChildren: throw .mixedKinds
            default: throw .malformed
            }
        }
        return changes
    }

    /// The opcode that stands before each operation of a list; nil behind the last one.
    mutating func nextOperation() throws(RequestFault) -> Opcode? {
        let type = try int()
        let isEnd = try boolean()
        // A code of an error, which a request has no use for.
        _ = try int()
        if isEnd { return nil }
        guard let opcode = Opcode(rawValue: type) else { throw .malformed }
        return opcode
    }

    /// A node to be made, and whether there are such nodes.
    private mutating func creation(
        _ opcode: Opcode, isInMulti: Bool = false
    ) throws(RequestFault) -> (WantedChange, isPossible: Bool) {
        let path = try path()
        let data = try buffer()
        let access = try accessEntries()
        let flags = try int()
        if isInMulti, opcode != .createTTL, !(0...6).contains(flags) { throw .malformed }
        let kind = NodeKind(opcode, flags: flags, lifetime: opcode == .createTTL ? try long() : nil)
        let node = TreeOperation.Create(
            path: path, data: data, access: access, kind: kind ?? .persistent,
            isSequential: [2, 3, 6].contains(flags))
        return (WantedChange(operation: .create(node), wantsStat: opcode != .create), kind != nil)
    }
}

extension NodeKind {
    /// The longest time to live in milliseconds, which Apache's server keeps in 40 bits.
    private static let longestLifetime: Int64 = 1 << 40 - 1

    /// Flags number the kinds, each of some also with a number appended to the path. Nil if there is no such kind, or not
    /// by this opcode.
    init?(_ opcode: Opcode, flags: Int32, lifetime: Int64?) {
        switch (opcode, flags) {
        case (.createTTL, 5...6):
            guard let lifetime, (1...Self.longestLifetime).contains(lifetime) else { return nil }
            self = .timed(lifetime)
        case (.createTTL, _): return nil
        case (.createContainer, 0...4), (_, 4): self = .container
        case (_, 0), (_, 2): self = .persistent
        case (_, 1), (_, 3): self = .ephemeral
        default: return nil
        }
    }
}

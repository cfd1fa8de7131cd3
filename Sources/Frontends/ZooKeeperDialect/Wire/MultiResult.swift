import Coordination

/// What has come of one operation of a `multi` or a `multiRead`.
enum MultiResult: Hashable {
    case checked
    case deleted
    case path([UInt8])
    case created([UInt8], NodeStat)
    case stat(NodeStat)
    case data([UInt8]?, NodeStat)
    case names(NameList)
    case refused(ZooKeeperError)
    /// It would have been done, had not a later one been refused.
    case undone

    /// Of what was read: the nodes' data and their children's names.
    var contentBytes: Int {
        switch self {
        case .data(let data, _): data?.count ?? 0
        case .names(let names): names.bytes.count
        case .checked, .deleted, .path, .created, .stat, .refused, .undone: 0
        }
    }
}

extension ZooKeeperReply {
    /// Of a `multi` that was done, with an answer for each change.
    init(_ answers: [TreeAnswer], to changes: [WantedChange]) {
        precondition(answers.count == changes.count, "\(answers.count) answers to \(changes.count) changes")
        self = .multi(zip(answers, changes).map { MultiResult($0, to: $1) })
    }

    /// Of a `multi` of so many changes, none of which was done because the tree refused the one at `index`.
    static func multiRefused(_ error: ZooKeeperError, at index: Int, of count: Int) -> ZooKeeperReply {
        precondition((0..<count).contains(index), "operation \(index) of \(count) was refused")
        return .multi(
            (0..<count).map {
                $0 < index ? .undone : .refused($0 == index ? error : .runtimeInconsistency)
            })
    }
}

extension MultiResult {
    fileprivate init(_ answer: TreeAnswer, to change: WantedChange) {
        switch (answer, change.operation) {
        case (.created(let path, let stat), _):
            self = change.wantsStat ? .created(path, stat) : .path(path)
        case (.changed(let stat), _): self = .stat(stat)
        case (.done, .check): self = .checked
        case (.done, _): self = .deleted
        }
    }

    /// Which opcode stands before it, from which clients know what follows: a node that is answered with its stat is
    /// one of `create2`, however it was made.
    private var type: Int32 {
        switch self {
        case .checked: Opcode.check.rawValue
        case .deleted: Opcode.delete.rawValue
        case .path: Opcode.create.rawValue
        case .created: Opcode.create2.rawValue
        case .stat: Opcode.setData.rawValue
        case .data: Opcode.getData.rawValue
        case .names: Opcode.getChildren.rawValue
        case .refused, .undone: Self.errorType
        }
    }

    private static let errorType: Int32 = -1

    fileprivate func write(to writer: inout JuteWriter) {
        let error: Int32 = if case .refused(let error) = self { error.rawValue } else { 0 }
        writer.multiHeader(type, isEnd: false, error: error)
        switch self {
        case .checked, .deleted: break
        case .path(let path): writer.buffer(path)
        case .created(let path, let stat):
            writer.buffer(path)
            writer.stat(stat)
        case .stat(let stat): writer.stat(stat)
        case .data(let data, let stat):
            writer.buffer(data)
            writer.stat(stat)
        case .names(let names): writer.names(names)
        case .refused, .undone: writer.int(error)
        }
    }
}

extension JuteWriter {
    mutating func multi(_ results: [MultiResult]) {
        for result in results { result.write(to: &self) }
        multiHeader(-1, isEnd: true, error: -1)
    }

    mutating func multiHeader(_ type: Int32, isEnd: Bool, error: Int32) {
        int(type)
        boolean(isEnd)
        int(error)
    }
}

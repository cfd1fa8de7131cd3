import Coordination

/// What a client is told of its request. Each case is one form on the wire, which several requests may share.
enum ZooKeeperReply: Hashable {
    /// The header alone, with an error.
    case refused(ZooKeeperError)
    /// The header alone: ping, delete, setWatches, checkWatches, removeWatches, auth, closeSession.
    case done
    /// Create, and sync, which repeats the path that it was given.
    case path([UInt8])
    /// Create2, createContainer, createTTL.
    case created([UInt8], NodeStat)
    /// Exists, setData, setACL.
    case stat(NodeStat)
    /// GetData; reconfig, of the configuration's node.
    case data([UInt8]?, NodeStat)
    case access([AccessEntry], NodeStat)
    /// GetChildren, getEphemerals.
    case names(NameList)
    /// GetChildren2.
    case children(NameList, NodeStat)
    /// GetAllChildrenNumber; addWatch, which is answered with a 0.
    case number(Int32)
    case identities([ClientIdentity])
    case token([UInt8]?)
    /// The end of an exchange of tokens that has not proven anything: Apache's server puts a null token behind the error.
    case tokenRefused(ZooKeeperError)
    case multi([MultiResult])

    /// Of what was read: the nodes' data and their children's names.
    var contentBytes: Int {
        switch self {
        case .data(let data, _): data?.count ?? 0
        case .names(let names), .children(let names, _): names.bytes.count
        case .multi(let results): results.reduce(0) { $0 + $1.contentBytes }
        case .refused, .done, .path, .created, .stat, .access, .number, .identities, .token, .tokenRefused: 0
        }
    }
}

extension ZooKeeperReply {
    /// Of one change.
    init(_ answer: TreeAnswer, wantsStat: Bool) {
        switch answer {
        case .created(let path, let stat): self = wantsStat ? .created(path, stat) : .path(path)
        case .changed(let stat): self = .stat(stat)
        case .done: self = .done
        }
    }
}

struct ReplyHeader: Hashable {
    var xid: Int32
    /// The latest revision of the server, which the client remembers as the latest that it has seen.
    var zxid: Int64
    /// A `ZooKeeperError`, or 0.
    var error: Int32
}

extension JuteWriter {
    mutating func reply(_ reply: ZooKeeperReply, xid: Int32, zxid: Int64) {
        let error: Int32 =
            switch reply {
            case .refused(let error), .tokenRefused(let error): error.rawValue
            default: 0
            }
        frame(ReplyHeader(xid: xid, zxid: zxid, error: error)) { $0.body(reply) }
    }

    private mutating func body(_ reply: ZooKeeperReply) {
        switch reply {
        case .refused, .done: break
        case .path(let path): buffer(path)
        case .created(let path, let stat):
            buffer(path)
            self.stat(stat)
        case .stat(let stat): self.stat(stat)
        case .data(let data, let stat):
            buffer(data)
            self.stat(stat)
        case .access(let entries, let stat):
            accessEntries(entries)
            self.stat(stat)
        case .names(let names): self.names(names)
        case .children(let names, let stat):
            self.names(names)
            self.stat(stat)
        case .number(let number): int(number)
        case .identities(let identities): vector(identities) { $0.identity($1) }
        case .token(let token): buffer(token)
        case .tokenRefused: buffer(nil)
        case .multi(let results): multi(results)
        }
    }
}

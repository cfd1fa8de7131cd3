import Coordination

@testable import ZooKeeperDialect

// What a client sends, for whoever tests a server.

func bytes(_ text: String) -> [UInt8] { Array(text.utf8) }

extension ConnectRequest {
    /// With its length.
    var frame: [UInt8] {
        var writer = JuteWriter()
        writer.frame {
            $0.int(protocolVersion)
            $0.long(lastZxidSeen)
            $0.int(timeout)
            $0.long(session?.rawValue ?? 0)
            $0.buffer(password)
            if let readOnly { $0.boolean(readOnly) }
        }
        return writer.takeBytes()
    }
}

extension ZooKeeperRequest {
    /// With its length.
    func frame(xid: Int32) -> [UInt8] {
        var writer = JuteWriter()
        writer.frame {
            $0.int(xid)
            $0.int(opcode.rawValue)
            writeRecord(to: &$0)
        }
        return writer.takeBytes()
    }

    var opcode: Opcode {
        switch self {
        case .change(let change): change.opcode
        case .multi: .multi
        case .exists: .exists
        case .getData: .getData
        case .getChildren(_, _, let wantsStat): wantsStat ? .getChildren2 : .getChildren
        case .getACL: .getACL
        case .getEphemerals: .getEphemerals
        case .getAllChildrenNumber: .getAllChildrenNumber
        case .multiRead: .multiRead
        case .setWatches(let watches):
            watches.persistent.isEmpty && watches.persistentRecursive.isEmpty ? .setWatches : .setWatches2
        case .addWatch: .addWatch
        case .checkWatches: .checkWatches
        case .removeWatches: .removeWatches
        case .auth: .auth
        case .sasl: .sasl
        case .whoAmI: .whoAmI
        case .sync: .sync
        case .ping: .ping
        case .closeSession: .closeSession
        case .reconfig: .reconfig
        }
    }

    private func writeRecord(to writer: inout JuteWriter) {
        switch self {
        case .change(let change): change.writeRecord(to: &writer)
        case .multi(let changes):
            for change in changes {
                writer.multiHeader(change.opcode.rawValue, isEnd: false, error: -1)
                change.writeRecord(to: &writer)
            }
            writer.multiHeader(-1, isEnd: true, error: -1)
        case .multiRead(let reads):
            for read in reads {
                let (opcode, path) =
                    switch read {
                    case .getData(let path): (Opcode.getData, path)
                    case .getChildren(let path): (Opcode.getChildren, path)
                    }
                writer.multiHeader(opcode.rawValue, isEnd: false, error: -1)
                writer.buffer(path)
                writer.boolean(false)
            }
            writer.multiHeader(-1, isEnd: true, error: -1)
        case .exists(let path, let watch), .getData(let path, let watch),
            .getChildren(let path, let watch, _):
            writer.buffer(path)
            writer.boolean(watch)
        case .getACL(let path), .getEphemerals(let path), .getAllChildrenNumber(let path), .sync(let path):
            writer.buffer(path)
        case .setWatches(let watches):
            writer.long(watches.relativeZxid)
            writer.vector(watches.data) { $0.buffer($1) }
            writer.vector(watches.exist) { $0.buffer($1) }
            writer.vector(watches.child) { $0.buffer($1) }
            guard opcode == .setWatches2 else { return }
            writer.vector(watches.persistent) { $0.buffer($1) }
            writer.vector(watches.persistentRecursive) { $0.buffer($1) }
        case .addWatch(let path, let isRecursive):
            writer.buffer(path)
            writer.int(isRecursive ? 1 : 0)
        case .checkWatches(let path, let kind), .removeWatches(let path, let kind):
            writer.buffer(path)
            writer.int(kind.rawValue)
        case .auth(let scheme, let credentials):
            writer.int(0)
            writer.buffer(scheme)
            writer.buffer(credentials)
        case .sasl(let token): writer.buffer(token)
        case .whoAmI, .ping, .closeSession: break
        case .reconfig(let change):
            for text in [change.joining, change.leaving, change.members] { writer.buffer(text) }
            writer.long(change.version ?? -1)
        }
    }
}

extension WantedChange {
    fileprivate var opcode: Opcode {
        switch operation {
        case .create(let node):
            switch node.kind {
            case .persistent, .ephemeral: wantsStat ? .create2 : .create
            case .container: wantsStat ? .createContainer : .create
            case .timed: .createTTL
            }
        case .delete: .delete
        case .setData: .setData
        case .setAccess: .setACL
        case .check: .check
        case .collect: .deleteContainer
        }
    }

    fileprivate func writeRecord(to writer: inout JuteWriter) {
        switch operation {
        case .create(let node):
            writer.buffer(node.path)
            writer.buffer(node.data)
            writer.accessEntries(node.access)
            let flags: Int32 =
                switch node.kind {
                case .persistent: node.isSequential ? 2 : 0
                case .ephemeral: node.isSequential ? 3 : 1
                case .container: 4
                case .timed: node.isSequential ? 6 : 5
                }
            writer.int(flags)
            if case .timed(let lifetime) = node.kind { writer.long(lifetime) }
        case .delete(let path, let version), .check(let path, let version):
            writer.buffer(path)
            writer.version(version)
        case .setData(let path, let data, let version):
            writer.buffer(path)
            writer.buffer(data)
            writer.version(version)
        case .setAccess(let path, let access, let version):
            writer.buffer(path)
            writer.accessEntries(access)
            writer.version(version)
        case .collect(let path): writer.buffer(path)
        }
    }
}

extension JuteWriter {
    fileprivate mutating func version(_ version: Int64?) { int(Int32(truncatingIfNeeded: version ?? -1)) }
}

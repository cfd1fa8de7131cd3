import Coordination

@testable import ZooKeeperDialect

/// What a client receives: a header, and a body that only the request explains.
struct ReceivedFrame {
    let header: ReplyHeader
    private let body: [UInt8]

    /// Without its length.
    init(_ frame: [UInt8]) throws(RequestFault) {
        header = try read(frame) { reader throws(RequestFault) in
            ReplyHeader(xid: try reader.int(), zxid: try reader.long(), error: try reader.int())
        }
        body = Array(frame[16...])
    }

    /// All frames in what a server has written.
    static func all(in bytes: [UInt8]) throws(RequestFault) -> [ReceivedFrame] {
        var frames: [ReceivedFrame] = []
        for frame in try self.bodies(in: bytes) { frames.append(try ReceivedFrame(frame)) }
        return frames
    }

    /// The frames as bytes, without their lengths: the first one of a connection has no header.
    static func bodies(in bytes: [UInt8]) throws(RequestFault) -> [[UInt8]] {
        try read(bytes) { reader throws(RequestFault) in
            var bodies: [[UInt8]] = []
            while reader.remaining > 0 { bodies.append(try reader.path()) }
            return bodies
        }
    }

    func event() throws(RequestFault) -> WatchedEvent {
        try read(body) { reader throws(RequestFault) in
            guard header.xid == -1, let kind = WatchedEvent.Kind(rawValue: try reader.int()),
                try reader.int() == 3
            else { throw .malformed }
            let event = WatchedEvent(kind: kind, path: try reader.path())
            try reader.end()
            return event
        }
    }

    func reply(to request: ZooKeeperRequest) throws(RequestFault) -> ZooKeeperReply {
        guard header.error == 0 else {
            guard let error = ZooKeeperError(rawValue: header.error) else { throw .malformed }
            if case .sasl = request, body == [0xff, 0xff, 0xff, 0xff] { return .tokenRefused(error) }
            guard body.isEmpty else { throw .malformed }
            return .refused(error)
        }
        return try read(body) { reader throws(RequestFault) in
            let reply = try reader.reply(to: request)
            try reader.end()
            return reply
        }
    }
}

extension ConnectResponse {
    /// Without its length.
    init(_ frame: [UInt8]) throws(RequestFault) {
        self = try read(frame) { reader throws(RequestFault) in
            guard try reader.int() == 0 else { throw .malformed }
            let response = ConnectResponse(
                timeout: try reader.int(), session: SessionID(try reader.long()),
                password: try reader.path(),
                readOnly: reader.remaining > 0 ? try reader.boolean() : nil)
            try reader.end()
            return response
        }
    }
}

/// Reads bytes with a reader that has them as long as it needs them.
func read<Value>(
    _ bytes: [UInt8], _ body: (inout JuteReader) throws(RequestFault) -> Value
) throws(RequestFault) -> Value {
    let result = bytes.withUnsafeBytes { buffer -> Result<Value, RequestFault> in
        var reader = JuteReader(buffer)
        do throws(RequestFault) { return .success(try body(&reader)) } catch { return .failure(error) }
    }
    return try result.get()
}

extension JuteReader {
    fileprivate mutating func reply(to request: ZooKeeperRequest) throws(RequestFault) -> ZooKeeperReply {
        switch request {
        case .change(let change):
            switch change.operation {
            case .create where !change.wantsStat: return .path(try path())
            case .create: return .created(try path(), try stat())
            case .setData, .setAccess: return .stat(try stat())
            case .delete, .check, .collect: return .done
            }
        case .multi, .multiRead: return .multi(try results())
        case .exists: return .stat(try stat())
        case .getData, .reconfig: return .data(try buffer(), try stat())
        case .getChildren(_, _, let wantsStat):
            let names = NameList(try paths())
            return wantsStat ? .children(names, try stat()) : .names(names)
        case .getACL: return .access(try accessEntries(), try stat())
        case .getEphemerals: return .names(NameList(try paths()))
        case .getAllChildrenNumber, .addWatch: return .number(try int())
        case .sasl: return .token(try buffer())
        case .sync: return .path(try path())
        case .whoAmI:
            let identities = try vector(ofAtLeast: 8) { reader throws(RequestFault) in
                ClientIdentity(scheme: try reader.path(), id: try reader.path())
            }
            return .identities(identities ?? [])
        case .setWatches, .checkWatches, .removeWatches, .auth, .ping, .closeSession: return .done
        }
    }

    private mutating func results() throws(RequestFault) -> [MultiResult] {
        var results: [MultiResult] = []
        while true {
            let (type, isEnd, error) = (try int(), try boolean(), try int())
            guard !isEnd else { return results }
            switch Opcode(rawValue: type) {
            case .check: results.append(.checked)
            case .delete: results.append(.deleted)
            case .create: results.append(.path(try path()))
            case .create2: results.append(.created(try path(), try stat()))
            case .setData: results.append(.stat(try stat()))
            case .getData: results.append(.data(try buffer(), try stat()))
            case .getChildren: results.append(.names(NameList(try paths())))
            default:
                // The code stands in the header and once more behind it.
                guard type == -1, try int() == error else { throw .malformed }
                guard error != 0 else {
                    results.append(.undone)
                    continue
                }
                guard let error = ZooKeeperError(rawValue: error) else { throw .malformed }
                results.append(.refused(error))
            }
        }
    }

    private mutating func stat() throws(RequestFault) -> NodeStat {
        var stat = NodeStat()
        stat.createRevision = try long()
        stat.modRevision = try long()
        stat.createTime = try long()
        stat.modTime = try long()
        stat.version = Int64(try int())
        stat.childVersion = Int64(try int())
        stat.accessVersion = Int64(try int())
        let owner = try long()
        stat.owner = owner == 0 ? nil : SessionID(owner)
        stat.dataCount = Int(try int())
        stat.childCount = Int64(try int())
        stat.childRevision = try long()
        return stat
    }
}

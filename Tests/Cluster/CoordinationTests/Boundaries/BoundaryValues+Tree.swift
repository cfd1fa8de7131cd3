@testable import Coordination

// Commands of the ZooKeeper API.
extension BoundaryValues {
    private mutating func nodePath() -> [UInt8] {
        if chance(5) { return Array("/a/".utf8) + key() }
        return bytes(mostly: [
            "/", "/a", "/a", "/a/b", "/a/b/c", "/b", "/b/", "a/b", "/zookeeper", "/zookeeper/config",
            "/zookeeper/quota/a", "/zookeeper/quota/a/zookeeper_limits", "/zookeeper/quota/a/zookeeper_stats",
        ])
    }

    private mutating func nodeData() -> [UInt8]? {
        switch below(5) {
        case 0: return nil
        case 1: return Array("countHardLimit=\(signed());byteHardLimit=\(unsigned())".utf8)
        default: return value()
        }
    }

    private mutating func identity() -> ClientIdentity {
        ClientIdentity(
            scheme: bytes(mostly: ["world", "auth", "ip", "digest", "sasl", "x509"]),
            id: bytes(mostly: [
                "anyone", "u:p", "10.0.0.1/0", "10.0.0.1/33", "::", "::/128", ":::", "1::2/7", "super",
            ]))
    }

    private mutating func access() -> [AccessEntry] {
        if chance(75) { return AccessEntry.open }
        return list(upTo: 6) {
            AccessEntry(Permissions(rawValue: Int32(truncatingIfNeeded: $0.signed())), $0.identity())
        }
    }

    private mutating func treeOperation() -> TreeOperation {
        let version: Int64? = chance(80) ? nil : signed()
        switch below(12) {
        case 0..<6:
            let ttl = signed()
            let kind: NodeKind = pick([
                .persistent, .persistent, .persistent, .ephemeral, .container, .timed(ttl),
            ])
            return .create(
                .init(
                    path: nodePath(), data: nodeData(), access: access(), kind: kind, isSequential: chance(10)
                ))
        case 6: return .delete(nodePath(), version: version)
        case 7, 8: return .setData(nodePath(), nodeData(), version: version)
        case 9: return .setAccess(nodePath(), access(), version: version)
        case 10: return .check(nodePath(), version: version)
        default: return .collect(nodePath())
        }
    }

    /// Returns a session and its current attachment, or values that match no session.
    mutating func treeSession(in reader: any OrderedReader) throws -> (id: SessionID, attachment: Int64) {
        let sessions = try TreeReader(reader).sessions()
        guard !sessions.isEmpty, chance(95) else { return (SessionID(signed()), signed()) }
        let id = pick(sessions)
        return (id, signed(mostly: try SessionRecord(of: id, in: reader)?.attachment ?? 0))
    }

    mutating func treeCommand(in reader: any OrderedReader) throws -> TreeCommand {
        let (session, attachment) = try treeSession(in: reader)
        switch below(30) {
        case 0..<3: return .openSession(milliseconds: signed(), password: bytes(mostly: ["p"]))
        case 3: return .resumeSession(session, milliseconds: signed(), password: bytes(mostly: ["p"]))
        case 4: return .closeSession(session, attachment: attachment)
        case 5: return .collect(list(upTo: 4) { $0.nodePath() }, at: signed())
        case 6: return .mirror(bytes(mostly: ["", "zk"]))
        case 7: return .configure(value(), at: signed())
        default:
            var actor = TreeActor(
                session: session, attachment: attachment, identities: list(upTo: 2) { $0.identity() })
            (actor.isSuperuser, actor.number, actor.predecessor) = (
                chance(30), signed(mostly: 0), signed(mostly: 0)
            )
            let operations = [treeOperation()] + (chance(70) ? [] : list(upTo: 3) { $0.treeOperation() })
            var request = TreeChangeRequest(operations, by: actor, at: signed())
            request.enforcesQuotas = chance(50)
            return .change(request)
        }
    }
}

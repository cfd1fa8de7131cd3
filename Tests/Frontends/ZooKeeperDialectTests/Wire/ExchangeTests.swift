import Coordination
import Testing

@testable import ZooKeeperDialect

/// One request that Apache's client in Java (3.8.0) has sent to a server of the same version, and what it was told: the
/// bytes of both without their lengths, in hexadecimal, and what they mean.
struct Exchange: CustomTestStringConvertible {
    let what: String
    let request: ZooKeeperRequest
    let asked: [UInt8]
    let reply: ZooKeeperReply
    let answered: [UInt8]

    init(
        _ what: String, asks request: ZooKeeperRequest, _ asked: String, isTold reply: ZooKeeperReply,
        _ answered: String
    ) {
        (self.what, self.request, self.reply) = (what, request, reply)
        (self.asked, self.answered) = (bytes(hex: asked), bytes(hex: answered))
    }

    var testDescription: String { what }

    static let all = changes + several + reads + sessions
}

/// White space is passed over.
func bytes(hex: String) -> [UInt8] {
    let digits = hex.compactMap(\.hexDigitValue)
    return stride(from: 0, to: digits.count, by: 2).map { UInt8(digits[$0] << 4 | digits[$0 + 1]) }
}

func stat(
    revisions: (created: Int64, changed: Int64, children: Int64), times: (created: Int64, changed: Int64),
    versions: (data: Int64, children: Int64, access: Int64) = (0, 0, 0), owner: Int64? = nil,
    dataCount: Int = 0, childCount: Int64 = 0
) -> NodeStat {
    var stat = NodeStat()
    (stat.createRevision, stat.modRevision, stat.childRevision) = revisions
    (stat.createTime, stat.modTime) = times
    (stat.version, stat.childVersion, stat.accessVersion) = versions
    (stat.owner, stat.dataCount, stat.childCount) = (owner.map { SessionID($0) }, dataCount, childCount)
    return stat
}

@Suite("What Apache's client and server say to each other") struct ExchangeTests {
    @Test("a request is understood", arguments: Exchange.all)
    func request(_ exchange: Exchange) throws {
        let (request, rest) = try read(exchange.asked) { reader throws(RequestFault) in
            let header = try RequestHeader(reading: &reader)
            return (try ZooKeeperRequest(opcode: header.opcode, reading: &reader), reader.remaining)
        }
        #expect(request == exchange.request)
        #expect(rest == 0)
    }

    @Test("a reply is written as Apache's server writes it", arguments: Exchange.all)
    func reply(_ exchange: Exchange) throws {
        let header = try ReceivedFrame(exchange.answered).header
        var writer = JuteWriter()
        writer.reply(exchange.reply, xid: header.xid, zxid: header.zxid)
        #expect(try ReceivedFrame.bodies(in: writer.bytes) == [exchange.answered])
    }

    @Test("the client that other tests use speaks as Apache's", arguments: Exchange.all)
    func client(_ exchange: Exchange) throws {
        let frame = try ReceivedFrame(exchange.answered)
        #expect(try frame.reply(to: exchange.request) == exchange.reply)
        let sent = exchange.request.frame(xid: frame.header.xid)
        #expect(try ReceivedFrame.bodies(in: sent) == [exchange.asked])
    }

    @Test(
        "an event is written as Apache's server writes it",
        arguments: [
            (.nodeCreated, "/later", "ffffffffffffffffffffffff000000000000000100000003000000062f6c61746572"),
            (.nodeDeleted, "/w", "ffffffffffffffffffffffff000000000000000200000003000000022f77"),
            (
                .nodeDataChanged, "/later",
                "ffffffffffffffffffffffff000000000000000300000003000000062f6c61746572"
            ),
            (.nodeChildrenChanged, "/a", "ffffffffffffffffffffffff000000000000000400000003000000022f61"),
        ] as [(WatchedEvent.Kind, String, String)])
    func event(_ kind: WatchedEvent.Kind, _ path: String, _ golden: String) throws {
        let event = WatchedEvent(kind: kind, path: bytes(path))
        var writer = JuteWriter()
        writer.event(event)
        #expect(try ReceivedFrame.bodies(in: writer.bytes) == [bytes(hex: golden)])
        #expect(try ReceivedFrame.all(in: writer.bytes).first?.event() == event)
    }
}

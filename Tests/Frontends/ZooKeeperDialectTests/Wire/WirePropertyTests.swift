import Automata
import Coordination
import Testing

@testable import ZooKeeperDialect

@Suite("Any bytes") struct WirePropertyTests {
    private func decoded(_ frame: [UInt8]) throws(RequestFault) -> ZooKeeperRequest {
        try read(frame) { reader throws(RequestFault) in
            let header = try RequestHeader(reading: &reader)
            return try ZooKeeperRequest(opcode: header.opcode, reading: &reader)
        }
    }

    @Test("what a client writes the server reads, and the other way round")
    func roundTrips() throws {
        var draws = WireDraws(seed: 1)
        var writer = JuteWriter()
        for _ in 0..<5000 {
            let request = draws.request()
            let frame = request.frame(xid: 7)
            #expect(try decoded(Array(frame[4...])) == request)

            let reply = draws.reply(to: request)
            let event = WatchedEvent(kind: draws.pick(WatchedEvent.Kind.allCases), path: draws.text())
            writer.removeAll()
            writer.reply(reply, xid: 7, zxid: 9)
            writer.event(event, zxid: 8)
            let frames = try ReceivedFrame.all(in: writer.bytes)
            try #require(frames.count == 2)
            #expect(frames[0].header.xid == 7 && frames[0].header.zxid == 9)
            #expect(try frames[0].reply(to: request) == reply)
            #expect(frames[1].header == ReplyHeader(xid: -1, zxid: 8, error: 0))
            #expect(try frames[1].event() == event)
        }
    }

    @Test("10,000 damaged requests are read or refused, and no more is read than was there")
    func damaged() {
        var draws = WireDraws(seed: 0x5EED)
        var (read, refused) = (0, 0)
        for round in 0..<10_000 {
            var frame = Array(draws.request().frame(xid: 1)[4...])
            if round % 10 == 0 { frame = (0..<draws.below(200)).map { _ in UInt8(draws.below(4)) } }
            for _ in 0...draws.below(3) { Self.damage(&frame, &draws) }
            do throws(RequestFault) {
                let request = try decoded(frame)
                read += 1
                // What was read takes as many bytes again, and there were no others.
                #expect(request.frame(xid: 1).count - 4 <= frame.count, "\(request)")
            } catch {
                refused += 1
            }
        }
        #expect(read > 1000 && refused > 1000, "\(read) read, \(refused) refused")
    }

    private static func damage(_ frame: inout [UInt8], _ draws: inout WireDraws) {
        guard !frame.isEmpty else { return }
        let place = draws.below(frame.count)
        switch draws.below(5) {
        case 0: frame[place] ^= 1 << UInt8(draws.below(8))
        case 1: frame[place] = draws.pick([0, 1, 0x7F, 0x80, 0xFF])
        case 2: frame.removeLast(frame.count - place)
        case 3: frame.remove(at: place)
        default:
            // A length, if the place is one.
            let length = draws.pick([.max, .min, -1, -2, 1 << 20, 1 << 30] as [Int32])
            withUnsafeBytes(of: length.bigEndian) { bytes in
                for (offset, byte) in bytes.enumerated() where place + offset < frame.count {
                    frame[place + offset] = byte
                }
            }
        }
    }

    @Test("a length that the bytes cannot fill is refused before anything is reserved for it")
    func lengths() throws {
        func record(_ length: Int32) -> [UInt8] {
            var record: [UInt8] = []
            record.appendBigEndian(length)
            return record + [0, 0, 0, 0, 0, 0, 0, 0]
        }
        for length: Int32 in [9, 1 << 20, .max, -2, .min] {
            #expect(throws: RequestFault.malformed) {
                try read(record(length)) { reader throws(RequestFault) in try reader.buffer() }
            }
        }
        for count: Int32 in [3, 1 << 20, .max] {
            var elements = 0
            #expect(throws: RequestFault.malformed) {
                try read(record(count)) { reader throws(RequestFault) in
                    try reader.vector(ofAtLeast: 4) { _ throws(RequestFault) in elements += 1 }
                }
            }
            #expect(elements == 0)
        }
    }

    @Test(
        "a list of names has the bytes of a vector of strings, wherever its memory has to grow",
        arguments: [0, 1, 248, 251, 252, 253, 2000])
    func nameList(length: Int) {
        let names = [[UInt8](repeating: 0x61, count: length), [], bytes("b")]
        var (list, vector) = (JuteWriter(), JuteWriter())
        list.names(NameList(names))
        vector.vector(names) { $0.buffer($1) }
        #expect(list.bytes == vector.bytes)
    }

    @Test("null is not empty")
    func null() throws {
        var writer = JuteWriter()
        writer.buffer(nil)
        writer.buffer([])
        writer.int(-1)
        writer.names(NameList())
        #expect(writer.bytes == bytes(hex: "ffffffff 00000000 ffffffff 00000000"))
        try read(writer.bytes) { reader throws(RequestFault) in
            let texts = (try reader.buffer(), try reader.buffer())
            #expect(texts == (nil, []))
            let lists = (
                try reader.vector(ofAtLeast: 4) { $0.remaining },
                try reader.vector(ofAtLeast: 4) { $0.remaining }
            )
            #expect(lists == (nil, []))
        }
    }

    @Test("a writer goes on behind what its array holds, and keeps the memory")
    func reuse() throws {
        var writer = JuteWriter(appendingTo: [1, 2])
        writer.frame { $0.boolean(true) }
        #expect(writer.bytes == [1, 2, 0, 0, 0, 1, 1])
        writer.reply(.data([UInt8](repeating: 0, count: 5000), NodeStat()), xid: 1, zxid: 1)
        let capacity = writer.bytes.capacity
        writer.removeAll()
        #expect(writer.bytes.isEmpty && writer.bytes.capacity == capacity)
        writer.trim(to: 100)
        #expect(writer.bytes.capacity == 0)
    }

    @Test("a version of more than 32 bits is told as it has wrapped around")
    func wrapping() throws {
        var stat = NodeStat()
        (stat.version, stat.childVersion) = (1 << 31, 1 << 32 + 5)
        var writer = JuteWriter()
        writer.reply(.stat(stat), xid: 1, zxid: 1)
        let reply = try ReceivedFrame.all(in: writer.bytes)[0].reply(to: .exists([], watch: false))
        (stat.version, stat.childVersion) = (Int64(Int32.min), 5)
        #expect(reply == .stat(stat))
    }
}

import NIOCore
import NIOEmbedded
import Testing

@testable import TLS

@Suite struct HandshakeTurnTests {
    @Test(
        "of many clients who greet at once a few have their turn, and the others after whoever else has spoken"
    )
    func turns() throws {
        let loop = EmbeddedEventLoop()
        let turns = HandshakeTurns()
        let channels = (0..<20).map { _ in
            EmbeddedChannel(handler: HandshakeTurnHandler(turns), loop: loop)
        }
        for channel in channels {
            try channel.writeInbound(ByteBuffer(string: "hel"))
            try channel.writeInbound(ByteBuffer(string: "lo"))
        }
        var heard = channels.map { _ in "" }
        func listen() throws -> Int {
            for index in channels.indices {
                while let bytes = try channels[index].readInbound(as: ByteBuffer.self) {
                    heard[index] += String(buffer: bytes)
                }
            }
            return heard.count { $0 == "hello" }
        }
        // What a client says in two parts takes two turns, where the second part comes later.
        #expect(try listen() == 4)
        var counts: [Int] = []
        for _ in 0..<4 {
            loop.advanceTime(by: .milliseconds(1))
            counts.append(try listen())
        }
        #expect(counts == [12, 20, 20, 20])
        for channel in channels { _ = try channel.finish() }
    }
}

import Coordination
import Testing

@testable import ZooKeeperDialect

@Suite("The handshake") struct HandshakeTests {
    /// As Apache's client in Java sends them: for a new session, and to go on with it.
    private static let first = """
        000000000000000000000000000027100000000000000000000000100000000000000000000000000000000000
        """
    private static let again = """
        000000000000000000000011000027100100000d32060000000000101868a04bc51387e3b634e3f3163e83fa00
        """
    /// What Apache's server has answered to both.
    private static let answer = "00000000000027100100000d32060000000000101868a04bc51387e3b634e3f3163e83fa00"
    private static let password = bytes(hex: "1868a04bc51387e3b634e3f3163e83fa")
    private static let session = SessionID(0x0100_000d_3206_0000)

    private func request(_ bytes: [UInt8]) throws -> ConnectRequest {
        try read(bytes) { reader throws(RequestFault) in try ConnectRequest(reading: &reader) }
    }

    private func frame(_ response: ConnectResponse) throws -> [[UInt8]] {
        var writer = JuteWriter()
        writer.connected(response)
        return try ReceivedFrame.bodies(in: writer.bytes)
    }

    @Test("a client in Java begins a session and goes on with it")
    func java() throws {
        let first = try request(bytes(hex: Self.first))
        #expect(
            first
                == ConnectRequest(
                    timeout: 10_000, password: [UInt8](repeating: 0, count: 16), readOnly: false))
        let again = try request(bytes(hex: Self.again))
        #expect(
            again
                == ConnectRequest(
                    lastZxidSeen: 17, timeout: 10_000, session: Self.session, password: Self.password,
                    readOnly: false))
        #expect(Array(again.frame[4...]) == bytes(hex: Self.again))

        let response = ConnectResponse(
            timeout: 10_000, session: Self.session, password: Self.password, readOnly: false)
        #expect(try frame(response) == [bytes(hex: Self.answer)])
        #expect(try ConnectResponse(bytes(hex: Self.answer)) == response)
    }

    @Test("a client without the byte for servers that only read is answered without it")
    func withoutReadOnly() throws {
        let short = try request(Array(bytes(hex: Self.again).dropLast()))
        #expect(short.readOnly == nil)
        #expect(short.password == Self.password)
        let response = ConnectResponse(timeout: 10_000, session: Self.session, password: Self.password)
        #expect(try frame(response) == [Array(bytes(hex: Self.answer).dropLast())])
    }

    @Test("a session that is none any more is refused with zeros, in the client's form")
    func refusal() throws {
        var asking = ConnectRequest(timeout: 10_000, session: SessionID(77), readOnly: true)
        #expect(
            try frame(.refusal(to: asking)) == [
                bytes(hex: "00000000000000000000000000000000000000100000000000000000000000000000000000")
            ])
        asking.readOnly = nil
        #expect(
            try frame(.refusal(to: asking)) == [
                bytes(hex: "000000000000000000000000000000000000001000000000000000000000000000000000")
            ])
    }

    @Test("a null password is none, and what cannot be read is no handshake")
    func damaged() throws {
        let head = Array(bytes(hex: Self.first).prefix(24))
        #expect(try request(head + bytes(hex: "ffffffff00")).password == [])
        #expect(try request(head + bytes(hex: "ffffffff")).readOnly == nil)
        for tail in ["", "fffffff900", "0000006400", "7fffffff00"] {
            #expect(throws: RequestFault.malformed) { try request(head + bytes(hex: tail)) }
        }
        #expect(throws: RequestFault.malformed) { try request(Array(head.prefix(20))) }
    }

    @Test("four letters are a word only if there is such a word")
    func fourLetterWords() {
        #expect(FourLetterWord(firstBytes: 0x7275_6f6b) == .ruok)
        #expect(FourLetterWord(firstBytes: 0x7372_7672) == .srvr)
        #expect(FourLetterWord.allCases.count == 18)
        // A handshake's length, "abcd", "RUOK", and what telnet sends for Ctrl-C.
        for length: UInt32 in [45, 44, 0x6162_6364, 0x5255_4f4b, 0xfff4_fffd] {
            #expect(FourLetterWord(firstBytes: length) == nil)
        }
    }
}

import Testing

@testable import ConsulDialect
@testable import ConsulNode

@Suite("Input in the forms that Go programs write") struct GoFormsTests {
    @Test(
        "an HCL string may have Go's escapes and interpolations",
        arguments: [
            (#"\u00e9\xc3\xa9\101\U0001F600"#, "ééA😀"), (#"${file("a\b")}"#, #"${file("a\b")}"#),
            ("${open", "${open"),
        ])
    func hclStrings(literal: String, text: String) throws {
        #expect(try HCLReader.value(in: "a = \"\(literal)\"")["a"] == .text(text))
    }

    @Test("an invalid escape is refused", arguments: [#"\xff"#, #"\ud800"#, #"\400"#, #"\x+1"#, #"\q"#])
    func hclEscapes(literal: String) {
        #expect(throws: HCLReader.Fault.self) { try HCLReader.value(in: "a = \"\(literal)\"") }
    }

    @Test("a check's URL may have credentials, spaces and no host")
    func checkURL() throws {
        let url = try #require(CheckURL("HTTP://me:p%40ss@:81/a b/é?x=%20#part"))
        #expect(url.authority == "127.0.0.1:81" && url.path == "/a%20b/%C3%A9?x=%20")
        #expect(url.authorization == "Basic bWU6cEBzcw==" && !url.redacted.contains("p%40ss"))
        #expect(CheckURL("http://") == nil && CheckURL("ftp://a") == nil)
    }

    @Test("MessagePack numbers and strings keep their values")
    func messagePack() throws {
        var reader = MessagePackReader([
            0x95, 0xFF, 0xD1, 0x80, 0, 0xCD, 0x80, 0, 0xA1, 0xFF, 0xCA, 0x3F, 0, 0, 0,
        ])
        #expect(
            try reader.nextValue()
                == .list([.number(-1), .number(-32768), .number(32768), .bytes([0xFF]), .number("0.5")]))
    }

    @Test(
        "truncated, deep and huge MessagePack is refused",
        arguments: [
            [0xDB, 255, 255, 255, 255], [0xDD, 255, 255, 255, 255, 0], [0xC1],
            Array(repeating: 0x91, count: 99),
        ] as [[UInt8]])
    func badMessagePack(bytes: [UInt8]) {
        var reader = MessagePackReader(bytes)
        #expect(throws: ConsulFault.self) { try reader.nextValue() }
    }
}

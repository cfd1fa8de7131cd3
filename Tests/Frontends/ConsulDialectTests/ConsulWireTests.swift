import Testing
import TextForms

@testable import ConsulDialect

@Suite("What Consul's clients write") struct ConsulWireTests {
    @Test(
        "JSON is read and written as it was",
        arguments: [
            #"{"a":[1,-2.5e3,null,true],"b":{},"c":"\"\\\n\u0001é😀"}"#, "[]", #""""#,
        ])
    func json(text: String) throws {
        let value = try JSONReader.value(in: Array(text.utf8))
        #expect(String(decoding: value.encoded(), as: UTF8.self) == text)
        #expect(try JSONReader.value(in: value.encoded(isPretty: true)) == value)
    }

    @Test("characters of two units are read as one, and a lone one is replaced")
    func surrogates() throws {
        #expect(try JSONReader.value(in: Array(#""\ud83d\ude00 \ud83d""#.utf8)) == .text("😀 \u{FFFD}"))
    }

    @Test(
        "what is no JSON is refused",
        arguments: [
            "{", "[1,]", "-", "1.", "1e", "1.e2", "-01", "1e+", "--1", "1-", #"{"a" 1}"#, "nul", "01", #""a"#,
            "{1:2}", #""\x""#,
            String(repeating: "[", count: 1000),
        ])
    func notJSON(text: String) {
        #expect(throws: JSONReader.Fault.self) { try JSONReader.value(in: Array(text.utf8)) }
    }

    @Test(
        "numbers stay as they are written", arguments: ["0", "-0", "10", "0.5", "-1.25e-3", "1E+9", "9e99"])
    func numbers(text: String) throws { #expect(try JSONReader.value(in: Array(text.utf8)) == .number(text)) }

    @Test(
        "times are read with their zone",
        arguments: [
            ("1970-01-02T00:00:01Z", 86_401), ("2026-12-23T16:44:50Z", 1_798_044_290),
            ("2026-12-23T18:44:50.123+02:00", 1_798_044_290), ("2026-12-23T16:14:50-00:30", 1_798_044_290),
            ("2026-12-23", nil), ("2026-13-23T16:44:50Z", nil), ("2026-12-23T16:44:50", nil), ("", nil),
            ("1969-12-31T23:59:59Z", nil),
        ] as [(String, UInt64?)])
    func times(text: String, seconds: UInt64?) { #expect(Timestamp.seconds(text) == seconds) }

    @Test("bytes come back from base64")
    func base64() throws {
        for count in 0..<70 {
            let bytes = (0..<count).map { UInt8(truncatingIfNeeded: $0 * 37) }
            var text: [UInt8] = []
            Base64.encode(bytes, into: &text)
            #expect(try Base64.decode(String(decoding: text, as: UTF8.self)) == bytes)
        }
        for wrong in ["a", "ab", "abc", "=abc", "ab=c", "a!bc"] {
            #expect(throws: Base64.Fault.self) { try Base64.decode(wrong) }
        }
    }

    @Test(
        "spans are read as Go does",
        arguments: [
            ("10s", 10_000_000_000), ("1h30m", 5_400_000_000_000), ("1.5ms", 1_500_000), ("0", 0),
            ("-1s", -1_000_000_000),
            ("10", nil), ("s", nil), ("", nil), ("1x", nil), ("1s ", nil),
        ] as [(String, Int64?)])
    func durations(text: String, nanoseconds: Int64?) { #expect(GoDuration.nanoseconds(text) == nanoseconds) }
}

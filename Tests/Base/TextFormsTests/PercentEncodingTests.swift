import Testing
import TextForms

@Suite("Percent-encoding") struct PercentEncodingTests {
    private let allBytes: [UInt8] = Array(0...255)

    private func kept(by encoding: PercentEncoding) -> String {
        String(decoding: allBytes.filter { encoding.encode([$0]) == [$0] }, as: UTF8.self)
    }

    @Test("an encoding keeps exactly the ASCII characters that it names")
    func keptCharacters() {
        let (digits, upper, lower) = (
            "0123456789", "ABCDEFGHIJKLMNOPQRSTUVWXYZ", "abcdefghijklmnopqrstuvwxyz"
        )
        #expect(kept(by: .component) == "-.\(digits)\(upper)_\(lower)~")
        #expect(kept(by: .path) == "-./\(digits)\(upper)_\(lower)~")
        #expect(kept(by: PercentEncoding(alphanumericsAnd: "é")) == digits + upper + lower)
        #expect(
            kept(by: PercentEncoding(printableExcept: "%\"\\"))
                == " !#$&'()*+,-./\(digits):;<=>?@\(upper)[]^_`\(lower){|}~")
        #expect(Array(kept(by: PercentEncoding { _ in true }).utf8) == Array(0..<128))
    }

    @Test("every other byte becomes two digits in the chosen case")
    func digits() {
        #expect(PercentEncoding.component.encode("a/\né") == "a%2F%0A%C3%A9")
        #expect(PercentEncoding(alphanumericsAnd: "", lowercase: true).encode("A/\né") == "A%2f%0a%c3%a9")
    }

    @Test("every byte survives encoding and decoding", arguments: [false, true])
    func roundTrip(lowercase: Bool) {
        let encoded: [UInt8] = PercentEncoding(printableExcept: "%", lowercase: lowercase).encode(allBytes)
        let decoded = PercentEncoding.decodeBytes(String(decoding: encoded, as: UTF8.self)[...])
        #expect(decoded.bytes == allBytes && decoded.isValid)
    }

    @Test(
        "a percent sign without two digits is invalid and stands for itself",
        arguments: ["%", "a%4", "%4g", "%g4", "%+1", "%-0", "% 1", "%é", "%１１"])
    func malformed(text: String) {
        #expect(PercentEncoding.decode(text[...]) == text)
        #expect(!PercentEncoding.decodeBytes(text[...]).isValid)
    }

    @Test("text is decoded once, and a plus is a space only in a query")
    func decoding() {
        #expect(PercentEncoding.decode("") == "")
        #expect(PercentEncoding.decode("%%41%2541%ff") == "%A%41\u{FFFD}")
        #expect(PercentEncoding.decode("a+b%2B") == "a+b+")
        #expect(PercentEncoding.decode("a+b%2B", plusIsSpace: true) == "a b+")
    }
}

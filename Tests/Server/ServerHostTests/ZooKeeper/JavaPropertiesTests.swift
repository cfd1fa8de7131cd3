import CommandSupport
import Testing

@testable import ServerConfiguration
@testable import ServerHost

private func entries(_ text: String) -> [String] {
    JavaProperties(text).entries.map { "\($0.name)|\($0.value)" }
}

@Suite struct JavaPropertiesTests {
    @Test("name and value are parted by an equals sign, a colon or a blank, and lose the blanks around them")
    func separators() {
        #expect(entries("a=1\n b : 2 \nc 3\nd\te = f\n=g") == ["a|1", "b|2", "c|3", "d|e = f", "|g"])
        #expect(entries("empty=\nalone") == ["empty|", "alone|"])
        #expect(entries("server.1=a:1:2;3") == ["server.1|a:1:2;3"])
    }

    @Test("comments and empty lines say nothing, and the last value of a name counts")
    func comments() {
        #expect(entries("# a=1\n  ! b=2\n\na=3\r\nc=4 # no comment\na=5") == ["a|5", "c|4 # no comment"])
    }

    @Test("a backslash joins lines and escapes characters")
    func escapes() {
        #expect(entries("a=one,\\\n   two\nb=3") == ["a|one,two", "b|3"])
        #expect(entries("a\\=b=c\\\\\nd=\\u0041\\tx") == ["a=b|c\\", "d|A\tx"])
        #expect(entries("a=1\\") == ["a|1"])
        #expect(entries("a=\\u00") == ["a|u00"])
    }
}

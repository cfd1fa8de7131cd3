import Testing

@testable import ZooKeeperDialect

/// All texts are Java's own: `new X500Principal(…).getName()`.
@Suite("Names in certificates") struct SubjectNameTests {
    private func text(_ digits: String) -> String? {
        var rest = bytes(hex: digits)[...]
        return DERElement(takenFrom: &rest).flatMap { SubjectName($0) }?.text
    }

    @Test(
        "a name has the form that Java gives it, with every escape and the last part first",
        arguments: [
            (
                "3036310b30090603550406130244453119300b060355040a0c0441636d65300a060355040b0c03446576310c300a06035504030c03616e6e",
                "CN=ann,O=Acme+OU=Dev,C=DE"
            ),
            (
                "301e311c301a06035504030c13612c623d632b643c653e6623673b685c69226a",
                ##"CN=a\,b\=c\+d\<e\>f\#g\;h\\i\"j"##
            ),
            ("3011310f300d06035504030c06202061206220", #"CN=\ \ a b\ "#),
            ("300d310b300906035504030c022361", ##"CN=\#a"##),
            ("300e310c300a06035504030c03610062", #"CN=a\00b"#),
            ("30173115301306035504030c0c4ac3b6726720e697a5e69cac", "CN=Jörg 日本"),
            ("300b3109300706035504030c00", "CN="),
            ("3000", ""),
            (
                "302931133011060a0992268993f22c64011916036f726731123010060a0992268993f22c6401010c027531",
                "UID=u1,DC=org"
            ),
            (
                "3025310a30080603550408130153310a3008060355040713014c310b3009060355040913025374",
                "STREET=St,L=L,ST=S"
            ),
            ("30143112301006092a864886f70d0109011603614062", "1.2.840.113549.1.9.1=#1603614062"),
            ("300c310a30080603883703130178", "2.999.3=#130178"),
            ("300c310a30080603550403020107", "CN=#020107"),
            ("300f310d300b06035504031e0400610062", #"CN=\00a\00b"#),
        ])
    func form(name: String, expected: String) { #expect(text(name) == expected) }

    @Test("a long part is read whole")
    func long() {
        let head = "30819031818d30818a06035504030c8182"
        let (digits, value) = (String(repeating: "78", count: 130), String(repeating: "x", count: 130))
        #expect(text(head + digits) == "CN=\(value)")
    }

    @Test("bytes that are no certificate have no name, and read nothing beyond their end")
    func nonsense() {
        let name = "303231"
        #expect(text(name) == nil)
        #expect(SubjectName(certificate: []) == nil)
        #expect(SubjectName(certificate: [0x30, 0x84, 0xff, 0xff, 0xff, 0xff]) == nil)
        #expect(SubjectName(certificate: [0x30, 0x02, 0x30, 0x00]) == nil)
        var random = SystemRandomNumberGenerator()
        for _ in 0..<2000 {
            let bytes = (0..<Int.random(in: 0..<60)).map { _ in
                Bool.random(using: &random) ? UInt8(0x30) : UInt8.random(in: 0...255, using: &random)
            }
            _ = SubjectName(certificate: bytes)
        }
    }

    @Test(
        "an access list may name what Java takes for a name, and nothing else",
        arguments: [
            ("", true), ("CN=bob", true), ("cn = bob , ou = a", true), ("CN=a;O=b+UID=7", true),
            ("CN=", true),
            (#"CN="a,b",O=c"#, true), (#"CN=a\,b\2C\ "#, true), ("CN=#0c0161", true), ("1.2.3=a", true),
            ("oid.2.999=a", true), ("emailAddress=a@b", true), ("CN=a=b#c", true), ("CN=日本", true),
            ("bob", false), ("=x", false), ("CN=a,", false), (",CN=a", false), ("CN=a,,O=b", false),
            ("CN=a+b", false),
            (#"CN="a"#, false), (#"CN="a"b"#, false), (#"CN=a"b"c"#, false), (#"CN=a\zb"#, false),
            (#"CN=a\"#, false),
            ("CN=#", false), ("CN=#0", false), ("CN=#zz", false), ("E=a@b", false), ("3.1=a", false),
            ("1.40=a", false),
            ("1.2.=a", false), ("CN=a<b", false), ("/CN=a", false), ("C N=a", false),
        ])
    func pattern(text: String, isName: Bool) { #expect(NamePattern.matches(text) == isName) }
}

import Endpoints
import TextForms

@testable import ConsulDialect

extension FuzzTarget {
    static let json: FuzzTarget = FuzzTarget(name: "json") {
        [#"{"a":[1,-2.5e+3,true,null],"b":{"c":"d\n\u00e9\ud83d\ude00"}}"#, #""YWI=""#].map {
            Array($0.utf8)
        }
    } parse: { input in
        let value = try JSONReader.value(in: input)
        _ = value["Name"]
        if case .text(let text) = value { _ = try? Base64.decode(text) }
        try BrokenInvariant.unless(
            (try? JSONReader.value(in: value.encoded(isPretty: true))) == value, "JSON does not round-trip")
    }

    static let hcl = FuzzTarget(
        name: "hcl",
        texts: [
            "key_prefix \"a/\" { policy = \"list\" } # one\nservice \"b\" { policy = \"read\", intentions = \"deny\" }",
            "operator = \"write\" /* two */ a = [1, -2.5, true, { b = \"c\\n\" }] // three\r\n",
            "a = <<-END\n  b\n  END\n", #"{"node":[{"n":{"policy":"write"}}]}"#,
        ]
    ) { text in
        let oneLine = String(decoding: text.utf8.filter { $0 != UInt8(ascii: "\n") }, as: UTF8.self)
        try BrokenInvariant.unless(
            (try? HCLReader.value(in: "#" + oneLine)) == .members([]), "a line comment ends before its line")
        _ = try AccessRules(text)
    }

    static let filter = FuzzTarget(
        name: "filter",
        texts: [
            #"Node == "n\u0031" and not (Port != 80 or "a" in Tags)"#, #"Meta["a.b"] is not empty"#,
            "Checks.Status matches `^p.*g$` or Tags not contains b",
        ]
    ) { text in
        let element = JSONValue.object([
            "Node": .text("n1"), "Port": .number(80), "Tags": .texts(["a", "b"]),
            "Meta": .object(["a.b": .text("c")]), "Checks": .list([.object(["Status": .text("passing")])]),
        ])
        _ = try Filter(text, of: element).takes(element)
    }

    static let pattern = FuzzTarget(
        name: "pattern",
        texts: [#"(?i)^(?P<n>a|b+?)[^\d\-x-z]{1,3}\b.*$"#, #"(?:\x41\x{e9})*[[:alpha:]]\.(c{2})?\z"#]
    ) { text in
        let pattern = try Pattern(text)
        let subject = "ab Aé.1\nz"
        try BrokenInvariant.unless(
            pattern.isFound(in: subject) == (pattern.groups(in: subject) != nil),
            "matching gives different results with and without groups")
    }

    /// The input is the header, a line feed and the payload. The target signs them, so that the claims are
    /// read.
    static let jwt: FuzzTarget = FuzzTarget(name: "jwt") {
        [
            #"{"exp":2000,"nbf":1.5,"iat":9e2,"iss":"i","aud":["a"],"b/c":{"d":[1,"e"]}}"#,
            #"{"iat":1000,"iss":"i","aud":"a","username":"u","revision":3}"#,
        ].map { Array((#"{"alg":"HS256","typ":"JWT"}"# + "\n" + $0).utf8) }
    } parse: { input in
        let secret = Array("secret".utf8)
        let key = try WebTokenKey(method: "HS256", publicKey: nil, privateKey: secret)
        let raw = String(decoding: input, as: UTF8.self)
        try BrokenInvariant.unless(key.claims(of: raw) == nil, "an unsigned token is accepted")
        let text = input.split(separator: UInt8(ascii: "\n")).map { Base64URL.encode($0) }.joined(
            separator: ".")
        let token = text + "." + Base64URL.encode(MessageCode.make(of: Array(text.utf8), secret))
        guard let payload = key.claims(of: token), let claims = TokenClaims(payload: payload) else {
            throw RefusedInput()
        }
        _ = (claims["/b~1c/d/1"], claims["/" + raw.suffix(8)])
        guard claims.isValid(at: 1000, .init()), claims.isIssued(by: "i"), claims.isIntended(for: ["a"])
        else {
            throw RefusedInput()
        }
    }

    /// Go's durations and RFC 3339 timestamps.
    static let duration = FuzzTarget(
        name: "duration",
        texts: ["1h2m3.5s", "-9223372036854775808ns", "+.25µs", "2026-01-31T08:05:09.5+01:30"]
    ) { text in
        if let seconds = Timestamp.seconds(text) {
            _ = Timestamp.text(seconds)
            return
        }
        guard let nanoseconds = GoDuration.nanoseconds(text) else { throw RefusedInput() }
        try BrokenInvariant.unless(
            GoDuration.nanoseconds(GoDuration.text(nanoseconds)) == nanoseconds - nanoseconds % 1_000_000,
            "a duration does not round-trip in whole milliseconds")
    }
}

import NIOHTTP1
import Testing

@testable import HTTP

@Suite("What requests say") struct HeadTests {
    @Test(
        "a request's target is read in each of its forms, as Go's server does",
        arguments: [
            ("/v3/kv/range", .path("/v3/kv/range")), ("/health?serializable=true", .path("/health")),
            ("http://127.0.0.1:2379/v3/kv/range", .path("/v3/kv/range")),
            ("HTTPS://other/health?a=//b", .path("/health")), ("/v3/kv/r%61nge", .path("/v3/kv/range")),
            ("/v3/kv%2Frange", .path("/v3/kv/range")), ("/livez/", .path("/livez/")),
            ("http://x", .moved("/")), ("http://x?a=b", .moved("/?a=b")),
            ("//v3/kv/range", .moved("/v3/kv/range")), ("/v3/x/../kv/./range?q", .moved("/v3/kv/range?q")),
            ("/../health", .moved("/health")), ("/a//", .moved("/a/")), ("/a%20b//c", .moved("/a%20b/c")),
            ("health", .malformed), ("", .malformed), ("/r%zz", .malformed), ("/r%6", .malformed),
            ("*", .malformed), ("://x/health", .malformed),
        ] as [(String, RequestTarget)])
    func targets(text: String, target: RequestTarget) {
        #expect(RequestTarget(.GET, text) == target)
    }

    @Test("targets that only one method has")
    func specialTargets() {
        #expect(RequestTarget(.OPTIONS, "*") == .path("*"))
        #expect(RequestTarget(.CONNECT, "x:1") == .path("x:1"))
    }

    @Test("a query's parameters may stand several times and are decoded")
    func query() {
        let query = QueryParameters(uri: "/health?exclude=NOSPACE&exclude=a%20b+c&verbose&x=1=2")
        #expect(query.values("exclude") == ["NOSPACE", "a b c"] && query.contains("verbose"))
        #expect(query.values("x") == ["1=2"] && !query.contains("y"))
        #expect(QueryParameters(uri: "/health").values("a").isEmpty)
    }

    @Test(
        "what a client takes",
        arguments: [
            ("gzip", true), ("br, gzip", true), ("*", true), ("identity", false), ("gzip;q=0", false),
            ("gzip; q=0.0", false), ("GZIP;q=0.1", true), ("", false),
        ])
    func accepted(header: String, isTaken: Bool) {
        #expect(Gzip.isAccepted(by: ["Accept-Encoding": header]) == isTaken)
    }

    @Test("times are written as HTTP has them")
    func date() { #expect(HTTPDate.text(at: 784_111_777) == "Sun, 06 Nov 1994 08:49:37 GMT") }
}

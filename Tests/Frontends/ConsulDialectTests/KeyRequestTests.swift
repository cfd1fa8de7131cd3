import Testing

@testable import ConsulDialect

@Suite("Keys over HTTP") struct KeyRequestTests {
    @Test("a key is told with its value in base64, and what is not there without a body")
    func told() throws {
        let world = try ConsulWorld()
        #expect(try world.ask("GET", "/v1/kv/a").status == 404)
        #expect(try world.ask("PUT", "/v1/kv/a?flags=42", "one").body == "true")
        let answer = try world.ask("GET", "/v1/kv/a")
        #expect(
            answer.body == """
                [{"LockIndex":0,"Key":"a","Flags":42,"Value":"b25l","CreateIndex":\(answer.index),\
                "ModifyIndex":\(answer.index)}]
                """)
        #expect(
            answer.headers["x-consul-knownleader"] == "true" && answer.headers["x-consul-lastcontact"] == "0")
        let raw = try world.ask("GET", "/v1/kv/a?raw")
        #expect(raw.body == "one" && raw.headers["content-type"] == "text/plain")
        #expect(try world.ask("DELETE", "/v1/kv/a").body == "true")
        let gone = try world.ask("GET", "/v1/kv/a")
        #expect(gone.status == 404 && gone.index > answer.index && gone.headers["content-type"] == nil)
    }

    @Test(
        "what is wrong is refused in the words that clients know",
        arguments: [
            ("GET", "/v1/kv/", 400, "Missing key name"), ("GET", "/v1/kv/a?index=x", 400, "Invalid index"),
            ("GET", "/v1/kv/a?wait=10", 400, "Invalid wait time"),
            ("PUT", "/v1/kv/a?flags=-1", 500, #"strconv.ParseUint: parsing "-1": invalid syntax"#),
            (
                "PUT", "/v1/kv/a?cas=99999999999999999999", 500,
                #"strconv.ParseUint: parsing "99999999999999999999": value out of range"#
            ),
            ("PUT", "/v1/kv/a?cas=1&acquire=2", 400, "Conflicting flags: acquire=2&cas=1"),
            (
                "PUT", "/v1/kv/a?acquire=11111111-1111-1111-1111-111111111111", 500,
                #"invalid session "11111111-1111-1111-1111-111111111111""#
            ),
            ("POST", "/v1/kv/a", 405, "method POST not allowed"),
            ("GET", "/v1/kv/a?dc=dc9", 500, "No path to datacenter"), ("GET", "/v1/none", 404, ""),
            ("GET", "/v1/kv/%00", 400, ""), ("PUT", "/v1/session/create", 200, nil),
        ] as [(String, String, Int, String?)])
    func refused(method: String, path: String, status: Int, text: String?) throws {
        let answer = try ConsulWorld().ask(method, path)
        #expect(answer.status == status)
        if let text { #expect(answer.body == text) }
    }

    @Test("a read may be cached, but not cached and consistent")
    func cached() throws {
        let world = try ConsulWorld()
        #expect(try world.ask("GET", "/v1/kv/a?cached").status == 404)
        #expect(try world.ask("GET", "/v1/kv/a?cached&consistent").status == 400)
    }

    @Test("a value that is too large is refused before it has come, and nothing is written")
    func tooLarge() throws {
        let world = try ConsulWorld()
        let answer = try world.ask("PUT", "/v1/kv/a", String(repeating: "x", count: 1001))
        #expect(answer.status == 413 && answer.body.contains("is too large") == false)
        #expect(answer.body.hasPrefix("Request body(1001 bytes) too large, max size: 1000 bytes."))
        #expect(try world.ask("GET", "/v1/kv/a").status == 404)
    }

    @Test("names are cut behind the separator, which counts only beyond the prefix")
    func separators() throws {
        let world = try ConsulWorld()
        for key in ["s/a/1", "s/a/2", "s/a", "s/b.c/1", "s/"] {
            _ = try world.ask("PUT", "/v1/kv/\(key)", "x")
        }
        func names(_ query: String) throws -> String { try world.ask("GET", "/v1/kv/\(query)").body }
        #expect(try names("s/?keys") == #"["s/","s/a","s/a/1","s/a/2","s/b.c/1"]"#)
        #expect(try names("s/?keys&separator=/") == #"["s/","s/a","s/a/","s/b.c/"]"#)
        #expect(try names("s?keys&seperator=/") == #"["s/"]"#)
        #expect(try names("s/?keys&separator=.") == #"["s/","s/a","s/a/1","s/a/2","s/b."]"#)
        #expect(try names("?keys&separator=zz").contains("s/b.c/1"))
    }

    @Test("a reader that knows an index is told what has changed since, and what has gone")
    func changes() throws {
        let world = try ConsulWorld()
        for key in ["t/a", "t/b", "t/c"] { _ = try world.ask("PUT", "/v1/kv/\(key)", "1") }
        let index = try world.ask("GET", "/v1/kv/t/?recurse").index
        _ = try world.ask("PUT", "/v1/kv/t/b", "2")
        _ = try world.ask("DELETE", "/v1/kv/t/a")
        let answer = try world.ask("GET", "/v1/kv/t/?recurse&changes&index=\(index)")
        let parts = answer.body.split(separator: "},{")
        #expect(
            parts.count == 2 && parts[0].contains(#""Key":"t/a""#) && parts[0].contains(#""Deleted":true"#))
        #expect(parts[1].contains(#""Key":"t/b""#) && parts[1].contains(#""Value":"Mg==""#))
        #expect(answer.headers["x-consul-changes-since"] == "\(index)")
    }

    @Test("a writer that asks for it is told the index, and fenced once somebody else has held the key")
    func fenced() throws {
        let world = try ConsulWorld()
        let (first, second) = (try world.session(), try world.session())
        #expect(try world.ask("PUT", "/v1/kv/l?acquire=\(first)&index").index > 1)
        #expect(try world.ask("PUT", "/v1/fence/1/l", "mine").body == "true")
        _ = try world.ask("PUT", "/v1/session/destroy/\(first)")
        #expect(try world.ask("PUT", "/v1/kv/l?acquire=\(second)").body == "true")
        #expect(try world.ask("PUT", "/v1/fence/1/l", "late").body == "false")
        #expect(try world.ask("PUT", "/v1/kv/l?fence=2", "old form").body.contains("/v1/fence/TOKEN/KEY"))
    }
}

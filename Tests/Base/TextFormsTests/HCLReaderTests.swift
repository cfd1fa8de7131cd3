import Testing

@testable import TextForms

@Suite("HCL") struct HCLReaderTests {
    private func json(_ text: String) throws -> String {
        String(decoding: try HCLReader.value(in: text).encoded(), as: UTF8.self)
    }

    @Test("blocks, lists, comments and long texts become JSON")
    func forms() throws {
        let text = """
            // settings as people type them
            datacenter = "east-1"\r
            ports { http = 8500, dns = -1 }
            acl = { enabled = true, tokens = { "default" = "a\\"b" } } /* two
            lines */
            retry_join = ["a", "b",
              "c",]
            service "web" { port = 80 }
            service "db" { port = 81 }
            notes = <<-END
                first
                  second
                END
            """
        #expect(
            try json(text)
                == #"{"datacenter":"east-1","ports":{"http":8500,"dns":-1},"acl":{"enabled":true,"tokens":{"default":"a\"b"}},"#
                + #""retry_join":["a","b","c"],"service":{"web":{"port":80}},"service":{"db":{"port":81}},"#
                + #""notes":"first\n  second\n"}"#)
        #expect(try json("\n { \"a\": 1 }") == #"{"a":1}"#)
        #expect(try json("") == "{}")
    }

    @Test(
        "what is wrong is told with its place",
        arguments: [
            ("a = ", "At 1:5: Unknown token: EOF"), ("a = \"b", "At 1:5: literal not terminated"),
            ("a = 1\nb = ]", "At 2:5: Unknown token: ]"),
            ("a = [1", "At 1:7: list expected closing RBRACK got: EOF"),
            ("a { b = 1 } }", "At 1:13: illegal character"),
            (String(repeating: "a {", count: 200), "At 1:301: the input is nested too deeply"),
            (String(repeating: "a ", count: 200) + "{}", "At 1:201: the input is nested too deeply"),
        ])
    func refused(text: String, reason: String) {
        #expect(throws: HCLReader.Fault(description: reason)) { try HCLReader.value(in: text) }
    }
}

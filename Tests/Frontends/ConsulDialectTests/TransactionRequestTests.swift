import Testing

@testable import ConsulDialect

@Suite("Transactions over HTTP") struct TransactionRequestTests {
    @Test("a transaction tells what it has come to, or every failure")
    func told() throws {
        let world = try ConsulWorld()
        let made = try world.ask(
            "PUT", "/v1/txn",
            #"[{"KV":{"Verb":"set","Key":"a","Value":"b25l","Flags":7}},{"KV":{"Verb":"get","Key":"a"}}]"#)
        #expect(made.status == 200 && made.body.hasSuffix(#""Errors":null}"#))
        #expect(made.body.contains(#""Value":null"#) && made.body.contains(#""Value":"b25l""#))
        let failed = try world.ask(
            "PUT", "/v1/txn",
            #"[{"KV":{"Verb":"cas","Key":"a","Index":1}},{"KV":{"Verb":"check-not-exists","Key":"a"}}]"#)
        #expect(failed.status == 409)
        #expect(
            failed.body
                == #"{"Results":null,"Errors":[{"OpIndex":0,"What":"failed to set key \"a\", index is stale"},"#
                + #"{"OpIndex":1,"What":"key \"a\" exists"}]}"#)
        let read = try world.ask("PUT", "/v1/txn", #"[{"KV":{"Verb":"get","Key":"a"}}]"#)
        #expect(read.body.contains(#""KnownLeader":true"#) && read.headers["x-consul-index"] == nil)
    }

    @Test(
        "what is no transaction is refused",
        arguments: [
            ("", 400, "Failed to parse body: EOF"),
            (
                #"[{"KV":{"Verb":"set","Key":"a","Value":"not base64!"}}]"#, 400,
                "Failed to parse body: illegal base64 data at input byte 3"
            ),
            (
                #"{"KV":1}"#, 400,
                "Failed to parse body: json: cannot unmarshal object into Go value of type api.TxnOps"
            ),
        ])
    func refused(body: String, status: Int, text: String) throws {
        let answer = try ConsulWorld().ask("PUT", "/v1/txn", body)
        #expect(answer.status == status && answer.body == text)
    }
}

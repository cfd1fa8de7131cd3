import Testing

@testable import ConsulDialect

@Suite("Prepared queries over HTTP") struct QueryRequestTests {
    private func register(_ node: String, tags: String, status: String, in world: ConsulWorld) throws {
        let answer = try world.ask(
            "PUT", "/v1/catalog/register",
            """
            {"Node":"\(node)","Address":"10.0.0.1","Service":{"Service":"db","Tags":[\(tags)]},\
            "Check":{"CheckID":"x","ServiceID":"db","Status":"\(status)"}}
            """)
        #expect(answer.body == "true")
    }

    @Test("the names of queries and templates match in any letter case")
    func letterCase() throws {
        let world = try ConsulWorld()
        try register("one", tags: "", status: "passing", in: world)
        func create(_ name: String, _ more: String = "") throws -> Int {
            try world.ask("POST", "/v1/query", #"{"Name":"\#(name)",\#(more)"Service":{"Service":"db"}}"#)
                .status
        }
        #expect(try create("MyDB") == 200 && create("MYDB") == 500)
        #expect(try create("geo-", #""Template":{"Type":"name_prefix_match"},"#) == 200)
        for name in ["mydb", "MyDB", "GEO-Web"] {
            #expect(
                try world.ask("GET", "/v1/query/\(name)/execute").body.contains(#""Node":"one""#), "\(name)")
        }
        #expect(try world.ask("GET", "/v1/query/mydb2/execute").status == 404)
    }

    @Test("a template asks what its name says, and the longest beginning counts")
    func template() throws {
        let world = try ConsulWorld()
        try register("one", tags: #""main","old""#, status: "passing", in: world)
        try register("two", tags: #""main""#, status: "warning", in: world)
        try register("three", tags: #""main""#, status: "critical", in: world)
        for body in [
            #"{"Name":"","Template":{"Type":"name_prefix_match"},"Service":{"Service":"none"}}"#,
            #"""
            {"Name":"geo-","Template":{"Type":"name_prefix_match","Regexp":"^geo-(.*?)-([^-]+)$"},\#
            "Service":{"Service":"${match(1)}","Tags":["${match(2)}","!old"]}}
            """#,
        ] { #expect(try world.ask("POST", "/v1/query", body).status == 200) }
        let answer = try world.ask("GET", "/v1/query/geo-db-main/execute").body
        #expect(answer.contains(#""Service":"db""#) && answer.contains(#""Node":"two""#))
        #expect(!answer.contains(#""Node":"one""#) && !answer.contains(#""Node":"three""#))
        #expect(
            try world.ask("GET", "/v1/query/other/execute").body.contains(#""Service":"none","Nodes":[]"#))
    }

    @Test("a query goes with its session")
    func session() throws {
        let world = try ConsulWorld()
        let session = try world.session()
        let body = #"{"Name":"q","Session":"\#(session)","Service":{"Service":"consul"}}"#
        #expect(try world.ask("POST", "/v1/query", body).status == 200)
        #expect(try world.ask("GET", "/v1/query/q/execute").status == 200)
        #expect(try world.ask("PUT", "/v1/session/destroy/\(session)").body == "true")
        #expect(try world.ask("GET", "/v1/query/q/execute").status == 404)
        #expect(try world.ask("GET", "/v1/query").body == "[]")
    }
}

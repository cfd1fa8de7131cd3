import Testing

@testable import ConsulDialect

@Suite("Rights") struct AccessRightsTests {
    private func rights(_ rules: String..., byDefault: Bool = false) throws -> AccessRights {
        AccessRights(of: "somebody", try rules.map { try AccessRules($0) }, allowsByDefault: byDefault)
    }

    @Test("the name itself comes before its beginnings, and the longest of those counts")
    func longest() throws {
        let rights = try rights(
            """
            key_prefix "a/" { policy = "read" }   # everybody's
            key_prefix "a/b/" { policy = "write" }
            key "a/b/secret" { policy = "deny" }
            """)
        #expect(rights.allows(.read, .key, "a/1") && !rights.allows(.write, .key, "a/1"))
        #expect(rights.allows(.write, .key, "a/b/1") && !rights.allows(.read, .key, "a/b/secret"))
        #expect(!rights.allows(.read, .key, "b"))
        #expect(!rights.allowsWriting(below: "a/b/".utf8.map { $0 }))
        #expect(
            try self.rights(#"key_prefix "a/" { policy = "write" }"#).allowsWriting(below: Array("a/b".utf8)))
    }

    @Test("of several policies a refusal counts most, and then what allows most")
    func merged() throws {
        let (read, write, deny) = (
            #"service "web" { policy = "read" }"#, #"{"service": {"web": {"policy": "write"}}}"#,
            #"service "web" { policy = "deny" }"#
        )
        #expect(try rights(read, write).allows(.write, .service, "web"))
        #expect(try rights(write, read).allows(.write, .service, "web"))
        #expect(try !rights(read, deny, write).allows(.read, .service, "web"))
        // Who may see a service may see who speaks to it.
        #expect(try rights(write).allows(.read, .intentions, "web"))
        #expect(try !rights(write).allows(.write, .intentions, "web"))
    }

    @Test("rights themselves are allowed to nobody by default")
    func byDefault() throws {
        let rights = try rights(byDefault: true)
        #expect(rights.allows(.write, .key, "a") && rights.allows(.write, .operators))
        #expect(!rights.allows(.read, .acl))
        #expect(try self.rights(#"acl = "read""#, byDefault: true).allows(.read, .acl))
    }

    @Test(
        "what is no rule is refused with the place",
        arguments: [
            (#"key "a" {"#, "Failed to parse ACL rules: At 1:11: object expected closing RBRACE got: EOF"),
            (
                #"key "a" { policy = "fly" }"#,
                #"Invalid key policy: &acl.KeyRule{Prefix:"a", Policy:"fly", EnterpriseRule:acl.EnterpriseRule{}}"#
            ), (#"acl = "list""#, #"Invalid acl policy: "list""#),
        ])
    func refused(rules: String, text: String) {
        #expect { try AccessRules(rules) } throws: { ($0 as? ConsulFault)?.text == text }
    }
}

import Testing

@testable import Coordination

@Suite("Who may do what in the tree") struct TreeAccessTests {
    private let tree: TreeHarness
    private let alice: TreeActor
    private let aliceID = ClientIdentity("digest", "alice:8b1a")

    init() throws {
        tree = try TreeHarness()
        var alice = tree.client
        alice.identities = [ClientIdentity("ip", "10.1.2.3"), aliceID]
        self.alice = alice
    }

    private func list(_ entries: (Permissions, ClientIdentity)...) -> [AccessEntry] {
        entries.map { AccessEntry($0.0, $0.1) }
    }

    @Test("each operation asks for its own permission, of the node or of its parent")
    func permissions() throws {
        let operations: [(TreeOperation, Permissions)] = [
            (.create("/n/new"), .create), (.delete(bytes("/n/child"), version: nil), .delete),
            (.setData(bytes("/n"), [], version: nil), .write), (.check(bytes("/n"), version: nil), .read),
            (.setAccess(bytes("/n"), list((.all, .anyone)), version: nil), .administer),
        ]
        for (operation, needed) in operations {
            for granted in [needed, Permissions.all.subtracting(needed)] {
                let tree = try TreeHarness()
                try tree.create("/n", access: list((granted, .anyone), (.all, aliceID)))
                // Whoever the super user is, nothing binds them.
                var root = tree.client
                root.isSuperuser = true
                try tree.create("/n/child", by: root)
                let outcome = try tree.change([operation])
                #expect(
                    outcome.refusal == (granted == needed ? nil : .noAuthority), "\(operation) \(granted)")
                if granted != needed { #expect(try tree.change([operation], by: root).refusal == nil) }
            }
        }
    }

    @Test("an identity is who it is in its scheme, and an address any within a block")
    func identities() throws {
        func may(_ identity: ClientIdentity) throws -> Bool {
            let path = try tree.create("/n", isSequential: true, access: list((.write, identity)))
            return try tree.change([.setData(bytes(path), [], version: nil)], by: alice).refusal == nil
        }
        #expect(try may(aliceID))
        #expect(try may(ClientIdentity("ip", "10.1.0.0/16")))
        #expect(try may(ClientIdentity("ip", "10.1.2.3")))
        #expect(try may(ClientIdentity("ip", "0.0.0.0/0")))
        #expect(try !may(ClientIdentity("ip", "10.2.0.0/16")))
        #expect(try !may(ClientIdentity("ip", "::/0")))
        #expect(try !may(ClientIdentity("digest", "alice:other")))
    }

    @Test(
        "a list is kept in its order without repetition, and auth stands for who the client has proven to be")
    func settled() throws {
        let auth = ClientIdentity("auth", "")
        let wanted = list(
            (.read, .anyone), (.all, auth), (.read, .anyone), (.all, aliceID), (.write, aliceID))
        try tree.create("/n", access: wanted, by: alice)
        #expect(try tree.node("/n")?.access == list((.read, .anyone), (.all, aliceID), (.write, aliceID)))
        // An address is where somebody is, and no proof.
        var stranger = tree.client
        stranger.identities = [ClientIdentity("ip", "10.1.2.3")]
        #expect(throws: TreeRefusal.invalidAccess) {
            try tree.create("/m", access: list((.all, auth)), by: stranger)
        }
        stranger.identities = [ClientIdentity("super", "")]
        #expect(throws: TreeRefusal.invalidAccess) {
            try tree.create("/m", access: list((.all, auth)), by: stranger)
        }
    }

    @Test(
        "who has proven to be somebody by certificate or SASL is that, and the SASL user super any other of them"
    )
    func proven() throws {
        var (bob, other) = (tree.client, tree.client)
        bob.identities = [ClientIdentity("sasl", "bob"), ClientIdentity("x509", "CN=bob")]
        other.identities = [ClientIdentity("sasl", "super")]
        try tree.create("/n", access: list((.write, ClientIdentity("auth", ""))), by: bob)
        #expect(
            try tree.node("/n")?.access
                == list((.write, ClientIdentity("sasl", "bob")), (.write, ClientIdentity("x509", "CN=bob"))))
        try tree.create("/m", access: list((.write, ClientIdentity("x509", "CN=bob"))))
        func may(_ actor: TreeActor, _ path: String) throws -> Bool {
            try tree.change([.setData(bytes(path), [], version: nil)], by: actor).refusal == nil
        }
        #expect(try may(bob, "/n") && may(bob, "/m") && !may(tree.client, "/n"))
        #expect(try may(other, "/n") && !may(other, "/m"))
    }

    @Test(
        "lists that name nobody, or somebody of no known form, are invalid",
        arguments: [
            ("world", "nobody"), ("ip", "10.1"), ("ip", "10.1.2.3/33"), ("digest", "alice"),
            ("digest", "a:b:c"),
            ("digest", "alice:"), ("digest", ""), ("super", "x"),
            ("", ""),
        ])
    func invalid(scheme: String, id: String) throws {
        let access = list((.all, .anyone), (.all, ClientIdentity(scheme, id)))
        #expect(throws: TreeRefusal.invalidAccess) { try tree.create("/n", access: access) }
        #expect(throws: TreeRefusal.invalidAccess) { try tree.create("/n", access: []) }
        #expect(throws: TreeRefusal.invalidAccess) {
            try tree.change(.setAccess(TreePath.root, access, version: nil))
        }
    }

    @Test("what many entries give is added up, and more than anybody needs are invalid")
    func long() throws {
        let others = (0..<300).map { AccessEntry(.all, ClientIdentity("digest", "user\($0):\($0)")) }
        let mine = [AccessEntry(.read, aliceID), AccessEntry(.write, ClientIdentity("ip", "10.0.0.0/8"))]
        try tree.create("/n", access: others + mine)
        let operations: [TreeOperation] = [
            .check(bytes("/n"), version: 0), .setData(bytes("/n"), [], version: nil),
            .check(bytes("/n"), version: 1),
        ]
        #expect(try tree.change(operations, by: alice).refusal == nil)
        #expect(try tree.change(operations + [.create("/n/a")], by: alice).refusal == .badVersion)
        #expect(
            try tree.change([.check(bytes("/n"), version: 1), .create("/n/a")], by: alice).refusal
                == .noAuthority)
        for access in [
            (0..<2000).map { AccessEntry(.all, ClientIdentity("ip", "10.0.\($0 / 256).\($0 % 256)")) },
            [AccessEntry(.all, ClientIdentity("digest", "u:" + String(repeating: "x", count: 17_000)))],
        ] { #expect(throws: TreeRefusal.invalidAccess) { try tree.create("/m", access: access) } }
    }

    @Test("a list that changes within a command holds from then on")
    func changed() throws {
        let mine = (0..<9).map { AccessEntry(.all, ClientIdentity("ip", "10.0.0.0/\($0)")) }
        let others = [
            AccessEntry([.administer, .write], ClientIdentity("digest", "bob:x")),
            AccessEntry(.read, .anyone),
        ]
        try tree.create("/n", access: mine)
        let outcome = try tree.change(
            [
                .setData(bytes("/n"), [], version: nil), .setAccess(bytes("/n"), others, version: nil),
                .check(bytes("/n"), version: nil), .setData(bytes("/n"), [], version: nil),
            ], by: alice)
        #expect(outcome == .refused(.noAuthority, operation: 3, revision: 2))
    }

    @Test("a change is told to whom the node's list lets read it, of a deletion the last one")
    func visible() throws {
        try tree.create("/n", access: list((.read, aliceID), (.administer, .anyone)))
        let created = try TreeChange(try #require(tree.space.events.first))
        #expect(created.isVisible(to: alice) && !created.isVisible(to: tree.client))
        try tree.change(.setAccess(bytes("/n"), list((.read, .anyone)), version: nil))
        try tree.delete("/n")
        let deleted = try TreeChange(try #require(tree.space.events.first))
        #expect(deleted.kind == .deleted && deleted.isVisible(to: tree.client))
    }

    // MARK: addresses

    @Test("blocks of addresses hold what begins with their bits")
    func blocks() throws {
        func block(_ text: String) throws -> AddressBlock { try #require(AddressBlock(bytes(text))) }
        let inside = [
            ("10.0.0.0/8", "10.255.0.1"), ("10.1.2.128/25", "10.1.2.255"), ("1.2.3.4", "1.2.3.4"),
            ("2001:db8::/32", "2001:db8:1::9"), ("::1", "0:0:0:0:0:0:0:1"), ("fe80::/10", "febf::1"),
            ("::/0", "1::"),
            ("1.2.3.4/31", "1.2.3.5"), ("a::b/127", "a::a"),
        ]
        for (outer, inner) in inside {
            #expect(try block(outer).contains(try block(inner)), "\(outer) \(inner)")
        }
        let outside = [
            ("10.0.0.0/8", "11.0.0.0"), ("10.1.2.128/25", "10.1.2.127"), ("1.2.3.4", "1.2.3.5"),
            ("::/0", "1.2.3.4"),
            ("fe80::/10", "fec0::1"), ("10.0.0.0/8", "10.0.0.0/7"),
        ]
        for (outer, inner) in outside {
            #expect(try !block(outer).contains(try block(inner)), "\(outer) \(inner)")
        }
    }

    @Test(
        "what is no address is none",
        arguments: [
            "", "/", "1.2.3", "1.2.3.4.5", "1.2.3.256", "1.2.3.-4", "1.2.3.+4", "1.2.3.4/", "1.2.3.4/33",
            "1.2.3.4/8/8", "1.2.3.a", ":", ":::", "1::2::3", "1:2:3:4:5:6:7", "1:2:3:4:5:6:7:8:9",
            "1:2:3:4:5:6:7::8",
            "12345::", "g::", "::/129", "::ffff:1.2.3.4", "fe80::1%eth0", "1:", ":1:2:3:4:5:6:7",
        ])
    func noAddress(text: String) { #expect(AddressBlock(bytes(text)) == nil) }
}

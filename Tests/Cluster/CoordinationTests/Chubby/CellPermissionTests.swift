import ChubbyProtocol
import Testing

@testable import Coordination

@Suite("What a cell tells a principal that an ACL excludes") struct CellPermissionTests {
    private static let restricted = AccessNames(read: "readers", write: "", change: "")

    private let cell: TestCell
    private let anna: TestCell.Client
    private let bob: TestCell.Client

    init() throws {
        cell = try TestCell { $0.rules.administrator = "root" }
        (anna, bob) = (try cell.client("anna"), try cell.client("bob"))
        try cell.open("/acl/readers", by: anna) { $0.contents = Array("anna".utf8) }
        try cell.open("/d", by: anna) { $0.isDirectory = true }
        try cell.open("/d/code", by: anna) {
            ($0.contents, $0.access) = (Array("482913".utf8), Self.restricted)
        }
    }

    private func openWithoutReading(by client: TestCell.Client) throws -> CellAnswer {
        try cell.open("/d/code", by: client) {
            ($0.rights, $0.caches) = (HandleRights(reads: false, writes: true, changesAccess: true), true)
        }
    }

    @Test("no response has the length or the checksum of a file that the principal may not read")
    func stats() throws {
        for (client, mayRead) in [(anna, true), (bob, false)] {
            let file: CellAnswer = try openWithoutReading(by: client)
            let stat: CellAnswer = try cell.call(.getStat, by: client, file) { $0.caches = true }
            #expect(file.isCacheable == mayRead && stat.isCacheable == mayRead)
            // The second call is answered from the session's record of the first.
            let writes: [CellAnswer] = try (0..<2).map { _ in
                try cell.call(.setAccess, by: client, file) { ($0.access, $0.number) = (Self.restricted, 1) }
            }
            for answer in [file, stat] + writes {
                let shown: CellStat = try #require(answer.stat)
                #expect(shown.length == (mayRead ? 6 : 0) && (shown.checksum != 0) == mayRead)
            }
        }
    }

    @Test("a listing of any size conceals the same", arguments: [1, DirectoryListing.entriesPerStep])
    func listing(openFiles: Int) throws {
        for number in 0..<openFiles { try cell.open("/d/open\(number)", by: anna) { $0.contents = [1] } }
        for (client, mayRead) in [(anna, true), (bob, false)] {
            let listed: CellAnswer = try cell.call(
                .readDirectory, by: client, try cell.open("/d", by: client)
            ) {
                $0.caches = true
            }
            #expect(listed.children.prefix(2).map(\.stat.length) == [mayRead ? 6 : 0, 1])
            #expect((listed.children[0].stat.checksum != 0) == mayRead && listed.isCacheable == mayRead)
        }
    }

    @Test("a claimed name passes no ACL, not even as the administrator", arguments: ["anna", "root"])
    func claimedName(principal: String) throws {
        var rules = CellRules()
        rules.administrator = "root"
        let permissions = CellPermissions(principal: principal, isAuthenticated: false, rules: rules)
        let verdicts: [Bool] = try ["readers", ""].map { (list: String) in
            try cell.cell.store.read { try permissions.passes(list, CellReader($0)) }
        }
        #expect(verdicts == [false, true])
    }

    @Test("a master that does not authenticate its clients sets no ACL")
    func assigning() throws {
        let cell = try TestCell { $0.authenticatesPrincipals = false }
        let anna: TestCell.Client = try cell.client("anna")
        let list: CellAnswer = try cell.open("/acl/readers", by: anna) { $0.access = AccessNames() }
        #expect(try refusal { try cell.open("/f", by: anna) { $0.access = Self.restricted } } == .denied)
        #expect(
            try refusal { try cell.call(.setAccess, by: anna, list) { $0.access = Self.restricted } }
                == .denied)
        #expect(try refusal { try cell.call(.setAccess, by: anna, list) } == nil)
    }

    @Test("a session does not continue under the certificate of another principal")
    func otherCertificate() throws {
        try cell.keepAlive(anna) { $0.principal = "anna" }
        #expect(!anna.hasEnded)
        try cell.keepAlive(anna) { $0.principal = "bob" }
        #expect(anna.hasEnded)
    }
}

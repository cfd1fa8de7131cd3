import ChubbyProtocol
import ProtobufWire
import Testing

@testable import Coordination

// A name that begins with C and a number shows that statement of Tests/Conformance/chubby-statements.md.
@Suite("Nodes of a cell") struct CellNodeTests {
    let cell: TestCell
    let anna: TestCell.Client

    init() throws {
        cell = try TestCell {
            $0.rules.administrator = "root"
            ($0.rules.mostNodes, $0.rules.mostBytes) = (8, 300_000)
        }
        anna = try cell.client("anna")
    }

    @Test("C8: a name begins with /ls and the cell, for which local stands")
    func names() throws {
        let made = try cell.open("/f", by: anna)
        #expect(try cell.open("", by: anna) { $0.path = "/ls/east/f/" }.stat == made.stat)
        for wrong in [
            "", "/f", "ls/east/f", "/ls", "/ls/west/f", "/ls/east//f", "/ls/east/../f", "/ls/east/a\u{0}b",
            "/ls/east/" + String(repeating: "x", count: 1020),
        ] {
            #expect(try refusal { try cell.open("", by: anna) { $0.path = wrong } } == .invalid, "\(wrong)")
        }
        // Two spellings of one letter are two names.
        #expect(try cell.open("/\u{E9}", by: anna).isCreated && cell.open("/e\u{301}", by: anna).isCreated)
    }

    @Test("C10: nodes form a strict tree")
    func tree() throws {
        #expect(try refusal { try cell.open("/d/f", by: anna) } == .notFound)
        try cell.open("/file", by: anna)
        #expect(try refusal { try cell.open("/file/f", by: anna) } == .notFound)
        try cell.open("/d", by: anna) { $0.isDirectory = true }
        #expect(try cell.open("/d/f", by: anna).isCreated)
    }

    @Test("C11: neither a read nor a change of a child changes a node's stat")
    func noTimes() throws {
        let directory = try cell.open("/d", by: anna) { $0.isDirectory = true }
        let file = try cell.open("/d/f", by: anna)
        _ = try cell.text(of: file, by: anna)
        #expect(try cell.stat("/d/f") == file.stat)
        try cell.write("x", to: file, by: anna)
        #expect(try cell.stat("/d") == directory.stat)
    }

    @Test(
        "C12, C17, C18, C19: a node has three access lists of its own, which are files, and inherits them when it is created"
    )
    func accessLists() throws {
        try cell.open("/acl/readers", by: anna) { $0.contents = Array("\u{FEFF} anna \r\nbob\r\n".utf8) }
        try cell.open("/acl/owners", by: anna) { $0.contents = Array("anna".utf8) }
        let access = AccessNames(read: "readers", write: "owners", change: "owners")
        try cell.open("/d", by: anna) { ($0.isDirectory, $0.access) = (true, access) }
        #expect(try cell.open("/d/inherits", by: anna).stat?.access == access)
        try cell.open("/d/public", by: anna) { $0.access = AccessNames() }
        let (bob, carol, root) = (try cell.client("bob"), try cell.client("carol"), try cell.client("root"))
        func tries(_ client: TestCell.Client, _ path: String, _ rights: HandleRights) throws -> CellRefusal
            .Kind?
        {
            try refusal { try cell.open(path, by: client) { $0.rights = rights } }
        }
        let (read, write) = (
            HandleRights(reads: true, writes: false), HandleRights(reads: false, writes: true)
        )
        #expect(try tries(bob, "/d/inherits", read) == nil && tries(carol, "/d/inherits", read) == .denied)
        #expect(try tries(bob, "/d/inherits", write) == .denied && tries(bob, "/d/new", read) == .denied)
        #expect(
            try tries(bob, "/d/inherits", HandleRights(reads: false, writes: false, changesAccess: true))
                == .denied)
        #expect(try tries(carol, "/d/public", write) == nil && tries(root, "/d/inherits", write) == nil)
        #expect(try tries(try cell.client(""), "/d/inherits", read) == .denied)
        #expect(
            try refusal {
                try cell.open("/x", by: anna) { $0.access = AccessNames(read: "typo", write: "", change: "") }
            } == .notFound)
    }

    @Test("C20: access is checked when a node is opened, and a handle does only what it was opened for")
    func checkedAtOpen() throws {
        let list = try cell.open("/acl/some", by: anna) { $0.contents = Array("anna\nbob".utf8) }
        try cell.open("/f", by: anna) {
            ($0.access, $0.contents) = (AccessNames(read: "some", write: "", change: ""), [0x78])
        }
        let bob = try cell.client("bob")
        let handle = try cell.open("/f", by: bob) { $0.rights = HandleRights(reads: true, writes: false) }
        try cell.write("anna", to: list, by: anna)
        #expect(
            try cell.text(of: handle, by: bob) == "x" && refusal { try cell.open("/f", by: bob) } == .denied)
        for method in [CellMethod.setContents, .setAccess, .delete] {
            #expect(try refusal { try cell.call(method, by: bob, handle) } == .denied)
        }
    }

    @Test("C13, C14: a permanent file outlasts its session; an ephemeral one goes when no client has it open")
    func ephemeral() throws {
        let bob = try cell.client("bob")
        try cell.open("/stays", by: bob)
        try cell.open("/goes", by: bob) { $0.isEphemeral = true }
        let annas = try cell.open("/goes", by: anna)
        bob.isSilent = true
        try cell.pass(seconds: 13)
        #expect(try bob.hasEnded && cell.stat("/stays") != nil && cell.stat("/goes") != nil)
        try cell.call(.close, by: anna, annas)
        #expect(try cell.stat("/goes") == nil)
    }

    @Test("C15: an ephemeral directory goes only when it is empty too")
    func ephemeralDirectory() throws {
        let directory = try cell.open("/d", by: anna) { ($0.isDirectory, $0.isEphemeral) = (true, true) }
        let file = try cell.open("/d/f", by: anna)
        try cell.call(.close, by: anna, directory)
        #expect(try cell.stat("/d") != nil)
        try cell.call(.delete, by: anna, file)
        #expect(try cell.stat("/d") == nil)
    }

    @Test("an ephemeral file that is opened while others are told to forget it stays")
    func openedJustInTime() throws {
        let (bob, file) = (try cell.client("bob"), try cell.open("/e", by: anna) { $0.isEphemeral = true })
        try cell.call(.close, by: bob, try cell.open("/e", by: bob) { $0.caches = true })
        bob.acknowledges = false
        try cell.call(.close, by: anna, file)
        #expect(try !cell.open("/e", by: anna).isCreated)
        bob.acknowledges = true
        try cell.pass(seconds: 1)
        #expect(try cell.stat("/e") != nil)
    }

    @Test("C16, C22, C25: a file is written and read whole, with a new content generation and its checksum")
    func contents() throws {
        let file = try cell.open("/f", by: anna) { $0.contents = Array("a longer text".utf8) }
        let stat = try #require(try cell.write("a", to: file, by: anna))
        #expect(
            try cell.text(of: file, by: anna) == "a" && stat.length == 1
                && stat.checksum == 0xAF63_DC4C_8601_EC8C)
        #expect(stat.contentGeneration > file.stat!.contentGeneration && stat.instance == file.stat!.instance)
        #expect(stat.lockGeneration == 0 && stat.accessGeneration == file.stat!.accessGeneration)
    }

    @Test(
        "C21, C28: a new node of an old name has a higher instance, and no handle of the old one reaches it")
    func instances() throws {
        let (old, other) = (try cell.open("/f", by: anna), try cell.open("/f", by: anna))
        try cell.call(.delete, by: anna, other)
        #expect(try cell.open("/f", by: anna).stat!.instance > old.stat!.instance)
        for method in [CellMethod.getStat, .getContentsAndStat, .setContents, .delete, .tryAcquire] {
            #expect(try refusal { try cell.call(method, by: anna, old) } == .invalidHandle)
        }
    }

    @Test("C24, C46, C47: contents and access lists are compared by their generations and set")
    func compareAndSet() throws {
        let file = try cell.open("/f", by: anna)
        for (method, generation) in [
            (CellMethod.setContents, \CellStat.contentGeneration), (.setAccess, \.accessGeneration),
        ] {
            let before = try cell.stat("/f")![keyPath: generation]
            #expect(
                try cell.call(method, by: anna, file) { $0.generation = before }.stat![keyPath: generation]
                    > before)
            #expect(
                try refusal { try cell.call(method, by: anna, file) { $0.generation = before } } == .conflict)
        }
    }

    @Test("C26: a handle cannot be forged, changed, or used by another session")
    func checkDigits() throws {
        let (file, bob) = (try cell.open("/f", by: anna), try cell.client("bob"))
        for place in file.handle.indices {
            #expect(
                try refusal { try cell.call(.getStat, by: anna, file) { $0.handle[place] ^= 1 } }
                    == .invalidHandle)
        }
        #expect(try refusal { try cell.call(.getStat, by: bob, file) } == .invalidHandle)
        #expect(
            try refusal { try cell.call(.getStat, by: bob, file) { $0.caller.session = anna.caller.session } }
                == .expired)
    }

    @Test("the check digits are SipHash-2-4, by its authors' vectors")
    func sipHash() {
        let key = CellKey(0x0706_0504_0302_0100, 0x0F0E_0D0C_0B0A_0908)
        #expect(key.digest(of: []) == 0x726F_DB47_DD0E_0E31)
        #expect(key.digest(of: Array(0..<15)[...]) == 0xA129_CA61_49BE_45E5)
    }

    @Test("C42: Open creates if it may, must or must not, and says whether it did")
    func opening() throws {
        #expect(try cell.open("/f", by: anna) { $0.creation = .never }.stat == nil)
        #expect(try cell.open("/f", by: anna) { ($0.creation, $0.contents) = (.always, [0x31]) }.isCreated)
        #expect(try refusal { try cell.open("/f", by: anna) { $0.creation = .always } } == .alreadyExists)
        let again = try cell.open("/f", by: anna) { $0.contents = [0x32] }
        #expect(try !again.isCreated && cell.text(of: again, by: anna) == "1")
    }

    @Test("C43: Close never fails, and a closed handle does nothing")
    func closing() throws {
        let file = try cell.open("/f", by: anna)
        for handle in [file.handle, file.handle, [], [1, 2, 3]] {
            try cell.call(.close, by: anna) { $0.handle = handle }
        }
        #expect(try refusal { try cell.call(.getStat, by: anna, file) } == .invalidHandle)
    }

    @Test("C45, C48: ReadDir has the children's names and stats, and only a node without children is deleted")
    func directories() throws {
        let directory = try cell.open("/d", by: anna) { $0.isDirectory = true }
        let (inner, file) = (
            try cell.open("/d/b", by: anna) { $0.isDirectory = true }, try cell.open("/d/a", by: anna)
        )
        try cell.open("/d/b/deep", by: anna)
        try cell.open("/d0", by: anna)
        #expect(
            try cell.call(.readDirectory, by: anna, directory).children == [
                NodeChild("a", file.stat!), NodeChild("b", inner.stat!),
            ])
        #expect(try refusal { try cell.call(.delete, by: anna, directory) } == .conflict)
        #expect(try refusal { try cell.call(.delete, by: anna, try cell.open("/acl", by: anna)) } == .invalid)
        #expect(try refusal { try cell.call(.readDirectory, by: anna, file) } == .invalid)
    }

    @Test("C76, C77: a file has 256 KiB at most, and a principal a quota of nodes and bytes")
    func limits() throws {
        let file = try cell.open("/f", by: anna) { $0.contents = Array(repeating: 1, count: 256 << 10) }
        #expect(
            try refusal { try cell.write(String(repeating: "x", count: 256 << 10 + 1), to: file, by: anna) }
                == .overLimit)
        #expect(
            try refusal { try cell.open("/g", by: anna) { $0.contents = Array(repeating: 1, count: 40_000) } }
                == .overLimit)
        try cell.write("", to: file, by: anna)
        for number in 1..<8 {
            try cell.open("/\(number)", by: anna) { $0.contents = Array(repeating: 1, count: 40_000) }
        }
        #expect(
            try refusal { try cell.open("/8", by: anna) } == .overLimit
                && cell.open("/8", by: try cell.client("bob")).isCreated)
        try cell.call(.delete, by: anna, file)
        #expect(try cell.open("/9", by: anna).isCreated)
    }

    @Test("C36, C37, C39: events follow the change, for those who asked")
    func events() throws {
        let bob = try cell.client("bob")
        try cell.open("", by: bob) { $0.events.children = true }
        let file = try cell.open("/f", by: anna)
        try cell.open("/f", by: bob) { $0.events.contents = true }
        try cell.write("1", to: file, by: anna)
        try cell.call(.delete, by: anna, file)
        #expect(
            bob.events == [
                "childAdded /f", "contentsModified /f", "childModified /f", "handleInvalid /f",
                "childRemoved /f",
            ])
        #expect(anna.events == ["handleInvalid /f"])
    }

    @Test("every command reads back as it was written, and none that is cut short")
    func commands() throws {
        let path = CellPath.root.child(named: "f")
        let changes: [NodeWrite.Change] = [
            .create(
                isDirectory: false, isEphemeral: true, contents: [1],
                access: AccessNames(read: "a", write: "", change: "c")),
            .create(isDirectory: true, isEphemeral: false, contents: [], access: nil),
            .setContents([2], generation: 3),
            .setAccess(AccessNames(), generation: 0), .delete,
            .acquire(handle: 4, isShared: true, delayMillis: 5),
        ]
        let sequencer = try LockSequencer("shared:7:/ls/east/l")
        let actions: [CellCommand.Action] =
            [
                .summon,
                .beginEpoch(member: 1, master: "h:1", key: CellKey(1, 2), rules: CellRules(), leaseMillis: 9),
                .setLongestLease(millis: 1),
                .beginSession(principal: "p", keepsWhenIdle: true), .endSessions([1, 2], haveFailed: true),
                .release(HandleID(session: 1, number: 2), hasFailed: false), .endDelay(path, number: 3),
            ]
            + changes.map {
                .write(
                    NodeWrite(
                        path: path, instance: 2, change: $0, session: 1, number: 6, sequencer: sequencer))
            }
        for command in actions.map({ CellCommand($0, in: 300) }) {
            let bytes = command.encoded()
            #expect(try CellCommand(decoding: bytes, version: 1) == command)
            for count in bytes.indices {
                #expect(throws: CommandDecodingError.self) {
                    try CellCommand(decoding: Array(bytes[..<count]), version: 1)
                }
            }
        }
        // The bytes of the log are a promise.
        #expect(CellCommand(.endSessions([1, 2], haveFailed: true), in: 3).encoded() == [3, 4, 2, 1, 2, 1])
    }
}

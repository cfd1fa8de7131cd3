import ChubbyDialect
import ChubbyProtocol
import SynodClient
import Testing

@Suite("Client of a cell", .timeLimit(.minutes(2))) struct CellClientTests {
    @Test(
        "C51, C52, C53: contents, stats, listings, absence and open handles come from the cache, without any master"
    )
    func cached() async throws {
        try await TestServer.run { server in
            let cell = try await server.cell()
            try await cell.write("/ls/local/f", "1")
            let root = try await cell.open("/ls/east")
            func look() async throws -> [String?] {
                [
                    try await cell.read("/ls/local/f")?.text, try await cell.read("/ls/east/none")?.text,
                    try await root.children().map(\.name).joined(separator: " "),
                    "\(try await cell.open("/ls/local/f").stat().length)",
                ]
            }
            let kept = try await cell.open("/ls/local/f")
            #expect(try await look() == ["1", nil, "acl f", "1"])
            await kept.close()
            await server.stop()
            #expect(
                try await withDeadline(in: .milliseconds(500)) { try await look() } == [
                    "1", nil, "acl f", "1",
                ])
        }
    }

    @Test("a read behind another client's write shows it, and a follower of the file hears of it")
    func consistent() async throws {
        try await TestServer.run { server in
            let (reader, writer) = (try await server.cell(), try await server.cell())
            var followed = reader.follow("/ls/local/f").makeAsyncIterator()
            #expect(try await followed.next(isolation: nil) == .some(nil))
            for number in 0..<20 {
                try await writer.write("/ls/local/f", "\(number)")
                #expect(try await reader.read("/ls/local/f")?.text == "\(number)")
                #expect(try await followed.next(isolation: nil)??.text == "\(number)")
            }
            try await writer.open("/ls/local/f", for: .write).delete()
            #expect(try await reader.read("/ls/local/f") == nil)
            #expect(try await followed.next(isolation: nil) == .some(nil))
            #expect(await failure { try await reader.open("/ls/local/f") } == .notFound)
            #expect(await failure { try await reader.read("/ls/west/f") } == .invalid)
        }
    }

    @Test(
        "C44: Poison fails the calls that wait and those that follow, and the handle's place in the queue is given up"
    )
    func poison() async throws {
        try await TestServer.run { server in
            let cell = try await server.cell()
            let holder = try await cell.open(
                "/ls/local/l", for: .write, creating: .file(), events: .lockConflict)
            let (poisoned, next) = (
                try await cell.open("/ls/local/l", for: .write),
                try await cell.open("/ls/local/l", for: .write)
            )
            let first = try await holder.acquire()
            async let waiting = failure { try await poisoned.acquire() }
            #expect(await holder.events.first { _ in true }?.kind == .lockConflict)
            await poisoned.poison()
            #expect(await waiting == .invalidHandle)
            #expect(await failure { try await poisoned.stat() } == .invalidHandle)
            try await holder.release()
            #expect(try await next.acquire().generation > first.generation)
        }
    }

    @Test("a lock fences writes, and its holder is cancelled when its file is deleted")
    func fencing() async throws {
        try await TestServer.run { server in
            let cell = try await server.cell()
            let old = try await cell.withLock("/ls/local/l") { sequencer in
                #expect(try await cell.isValid(sequencer))
                try await cell.write("/ls/local/f", "mine", fencedBy: sequencer)
                return sequencer
            }
            #expect(Sequencer(old.description) == old && old.path == "/ls/east/l")
            for path in ["/ls/local/f", "/ls/local/new"] {
                #expect(await failure { try await cell.write(path, "late", fencedBy: old) } == .superseded)
            }
            let code = await failure {
                try await cell.withLock("/ls/local/l") { _ in
                    try await cell.open("/ls/local/l", for: .write).delete()
                    try await forever()
                }
            }
            #expect(code == .superseded)
        }
    }

    @Test("C63, C64: calls wait through jeopardy, and lock, handles and events are there afterwards")
    func jeopardy() async throws {
        try await TestServer.run { server in
            let cell = try await server.cell()
            let file = try await cell.open(
                "/ls/local/f", for: [.read, .write], creating: .file("old", ephemeral: true),
                events: .contentsModified)
            let sequencer = try await file.acquire()
            var states = cell.states.makeAsyncIterator()
            #expect(await states.next() == .safe)
            #expect(try await file.read().text == "old")
            await server.stop()
            #expect(await states.next() == .jeopardy)
            #expect(
                await failure { try await withDeadline(in: .milliseconds(100)) { try await file.read() } }
                    == .unavailable)
            async let written = file.write("new")
            try await server.start()
            #expect(await states.next() == .safe)
            #expect(try await written.length == 3)
            #expect(try await cell.isValid(sequencer))
            var kinds: NodeEvent.Kinds = []
            for await event in file.events
            where kinds.insert(event.kind).inserted && kinds == [.failedOver, .contentsModified] { break }
            #expect(kinds == [.failedOver, .contentsModified])
        }
    }

    @Test("C65: a session that expires loses exactly its last writes, and fails every call from then on")
    func expiry() async throws {
        try await TestServer.run { server in
            let cell = try await server.cell(grace: .milliseconds(500))
            let enough = Signal<Void>()
            let writing = Task {
                for number in 0... {
                    let code = await failure {
                        try await cell.open("/ls/local/n\(1000 + number)", creating: .file(mustBeNew: true))
                    }
                    if let code { return (number, code) }
                    if number == 20 { enough.send(()) }
                }
                return (0, .invalid)
            }
            try await enough.next()
            await server.stop()
            let (answered, code) = await writing.value
            #expect(code == .expired)
            try await server.start()
            #expect(await failure { try await cell.write("/ls/local/later", "") } == .expired)
            let names = try await server.cell().open("/ls/local").children().map(\.name).dropFirst()
            #expect(
                Array(names) == (0..<names.count).map { "n\(1000 + $0)" }
                    && (answered...answered + 1).contains(names.count))
        }
    }

    @Test("messages as JSON have proto3's forms, and a wrong one is refused by the name of its field")
    func json() throws {
        let request = try CellRequest(
            json:
                #"{"handle_number": 7, "contents": "aGk=", "creation": "IF_ABSENT", "rights": {"changeAcl": true}, "path": "/é\n", "acl": null}"#
        )
        #expect(
            request.json
                == #"{"contents":"aGk=","handleNumber":"7","path":"/é\n","rights":{"changeAcl":true},"creation":"IF_ABSENT"}"#
        )
        #expect(try CellRequest(decoding: request.encoded[...]) == request)
        for (wrong, named) in [
            (#"{"generaton": 1}"#, "generaton"), (#"{"number": -1}"#, "number"),
            (#"{"contents": "?"}"#, "contents"), ("[]", "object"),
            (#"{"caller": 1}"#, "caller"), (#"{"creation": "MAYBE"}"#, "IF_ABSENT"), ("{", "JSON"),
            ("{} {}", "JSON"),
        ] {
            #expect { try CellRequest(json: wrong) } throws: { "\($0)".contains(named) }
        }
    }
}

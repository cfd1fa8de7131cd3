import Synchronization
import Testing

@testable import SynodClient

@Suite("A client whose servers fail", .timeLimit(.minutes(15))) struct ReconnectionTests {
    @Test("endpoints are read as people write them, and a wrong one is named")
    func endpoints() throws {
        let written = ["a, b:1\n", "HTTP://c:2/", "[::1]:3,[::2]", "unix:///run/s"]
        let read = try ServerAddress.all(of: ClientSettings(endpoints: written), defaultPort: 9)
        #expect(read.map(\.description) == ["a:9", "b:1", "c:2", "[::1]:3", "[::2]:9", "unix:///run/s"])
        for wrong in ["", "a:", "a:0", "a:65536", "::1", "https://a:1", "ftp://a", "a/b", ":1", "unix://"] {
            #expect(throws: ClientError.self, "\(wrong)") { try EtcdClient(endpoints: [wrong]) }
        }
    }

    @Test("a write is repeated only where no server has begun with it")
    func retries() {
        func verdict(_ failure: AttemptFailure, isRepeatable: Bool = false) -> String {
            let retry = EtcdRetry(after: failure, isRepeatable: isRepeatable, hasUser: true)
            if case .fail(let error) = retry { return "\(error.code)" } else { return "\(retry)" }
        }
        func status(_ code: CallStatus.Code, _ text: String) -> AttemptFailure {
            .status(CallStatus(code: code, message: "etcdserver: " + text))
        }
        for untouched in [
            .notSent(""), status(.unavailable, "no leader"), status(.resourceExhausted, "too many requests"),
        ] {
            #expect(verdict(untouched) == "again")
        }
        for doubtful in [
            .lost(""), status(.unavailable, "request timed out"), status(.unavailable, "leader changed"),
            status(.unknown, "?"),
        ] {
            #expect(
                verdict(doubtful) == "outcome unknown" && verdict(doubtful, isRepeatable: true) == "again")
        }
        #expect(verdict(status(.unauthenticated, "invalid auth token")) == "logIn")
        #expect(verdict(status(.resourceExhausted, "mvcc: database space exceeded")) == "over a limit")
    }

    @Test("calls wait for a server until their deadline, a cancellation or the client's end")
    func waiting() async throws {
        try await TestServer.run { server in
            let client = try EtcdClient(endpoints: ["127.0.0.1:1", await server.etcdEndpoint])
            await server.stop()
            #expect(
                await failure {
                    try await withDeadline(in: .milliseconds(200)) { try await client.put("k", "v") }
                } == .unavailable)
            let (cancelled, patient) = (
                Task { try await client.get("k") }, Task { try await client.put("k", "v") }
            )
            cancelled.cancel()
            await #expect(throws: CancellationError.self) { try await cancelled.value }
            try await server.start()
            #expect(try await patient.value == 2)
            let watch = try await client.watch("k")
            client.close()
            #expect(await failure { try await watch.first { _ in true } } == .closed)
            #expect(await failure { try await client.get("k") } == .closed)
        }
    }

    @Test(
        "a watch goes on where it broke off, or names the revision at which history begins; a copy of a range goes on anyway"
    )
    func resuming() async throws {
        try await TestServer.run { server in
            let client = try EtcdClient(endpoints: [await server.etcdEndpoint])
            var (early, late) = (
                try await client.watch("k").makeAsyncIterator(),
                try await client.watch("k").makeAsyncIterator()
            )
            var copy = client.follow("k").makeAsyncIterator()
            #expect(try await copy.next(isolation: nil) == [])
            await server.stop()
            try await server.start()
            let other = try EtcdClient(endpoints: [await server.etcdEndpoint])
            for value in ["1", "2", "3"] { try await other.put("k", value) }
            for value in ["1", "2", "3"] { #expect(try await early.next()?.entry.text == value) }
            try await other.compact(below: 4)
            do {
                Issue.record("\(String(describing: try await late.next()))")
            } catch let error as ClientError {
                #expect(error.code == .compacted && error.compactRevision == 4)
            }
            #expect(try await copy.next(isolation: nil)?.map(\.text) == ["3"])
        }
    }

    @Test("after a loss of data a watch ends as compacted, and a copy of a range is read again")
    func restored() async throws {
        try await TestServer.run { server in
            let client = try EtcdClient(endpoints: [await server.etcdEndpoint])
            for _ in 0..<5 { try await client.put("a", "lost") }
            let watch = try await client.watch(.all)
            var copy = client.follow(.all).makeAsyncIterator()
            #expect(try await copy.next(isolation: nil)?.map(\.name) == ["a"])
            try await server.restartEmpty()
            try await EtcdClient(endpoints: [await server.etcdEndpoint]).put("b", "new")
            #expect(await failure { try await watch.first { _ in true } } == .compacted)
            #expect(try await copy.next(isolation: nil)?.map(\.name) == ["b"])
        }
    }

    @Test("a call that waits for the login ends when it is cancelled")
    func cancelledLogin() async throws {
        var settings = ClientSettings(endpoints: ["127.0.0.1:1"], user: .init("anna", password: "x"))
        settings.timeout = .seconds(3600)
        let client = try EtcdClient(settings)
        defer { client.close() }
        #expect(
            await failure { try await withDeadline(in: .milliseconds(50)) { try await client.get("k") } }
                == .unavailable)
        let call = Task { try await client.get("k") }
        call.cancel()
        await #expect(throws: CancellationError.self) { try await call.value }
    }

    @Test("each address of a name is a server, and a silent one is passed over")
    func namesWithSeveralAddresses() throws {
        func addresses(_ text: String) throws -> [ServerAddress] {
            try ServerAddress.all(of: ClientSettings(endpoints: [text]), defaultPort: 1)
        }
        var servers = ServerList(try addresses("members.test"))
        let lookups = [servers.beginLookup(), servers.beginLookup()]
        #expect(servers.isAwaitingLookup && lookups.map { $0?.count } == [1, nil])
        servers.finishLookup(try addresses("127.0.0.2,127.0.0.3,127.0.0.4"))
        let frozen = servers.next
        servers.note(silenceOf: frozen)
        for _ in 0..<4 {
            servers.advance()
            #expect(servers.next != frozen)
        }
        #expect(!ServerList(try addresses("127.0.0.1,[::1],unix:///s")).isAwaitingLookup)
    }

    @Test("a holder that cannot renew its lease is cancelled")
    func lostLease() async throws {
        try await TestServer.run { server in
            let client = try EtcdClient(endpoints: [await server.etcdEndpoint])
            let code = await failure {
                try await client.withLock("l", leaseSeconds: 2) { _ in
                    await server.stop()
                    try await forever()
                }
            }
            #expect(code == .expired)
        }
    }

    /// Every put writes the one key, so its versions number all changes, also those whose puts had no answer.
    @Test(
        "under kills a watch has every change once and in order",
        .enabled(if: Outside.variable("WATCH_SECONDS") != nil, "run by test_swift_client.py"))
    func underKills() async throws {
        let settings = try #require(try Outside.settings())
        let (writer, reader) = (try EtcdClient(settings), try EtcdClient(settings))
        let end = ContinuousClock.now + .seconds(Int(Outside.variable("WATCH_SECONDS")!)!)
        let watch = try await reader.watch("counted")
        async let seen: [Int64] = {
            var revisions: [Int64] = []
            for try await event in watch {
                revisions.append(event.revision)
                try #require(event.entry.version == revisions.count)
                if event.entry.text == "last" { break }
            }
            return revisions
        }()
        var (answered, unknown) = ([Int64](), 0)
        while true {
            let value = ContinuousClock.now < end ? "more" : "last"
            do { answered.append(try await writer.put("counted", value)) } catch let error as ClientError {
                try #require(error.code == .outcomeUnknown || error.code == .unavailable)
                unknown += 1
                continue
            }
            if value == "last" { break }
            try await Task.sleep(for: .milliseconds(2))
        }
        let revisions = try await seen
        #expect(
            Set(answered.dropLast()).isSubset(of: revisions) && revisions.count <= answered.count + unknown)
        print("watched: \(revisions.count) changes, \(unknown) puts without an answer")
    }
}

import Dispatch
import Member
import NIOPosix
import Synchronization
import Testing

@testable import ConsulDialect

@Suite("The cost of a Consul request") struct RequestBudgetTests {
    private func makeWorld(_ adjust: (inout RequestLimits) -> Void = { _ in }) throws -> ConsulWorld {
        try ConsulWorld { settings in
            settings.maxBodyBytes = 1 << 20
            adjust(&settings.requestLimits)
        }
    }

    /// Returns the response, and whether the request used the pool.
    private func ask(_ world: ConsulWorld, _ method: String, _ path: String, _ body: String = "") throws
        -> (answer: ConsulWorld.Answer, usedPool: Bool)
    {
        let before = world.server.pool.counters.started
        let answer = try world.ask(method, "/v1/" + path, body)
        return (answer, world.server.pool.counters.started > before)
    }

    private func registerInstances(_ count: Int, in world: ConsulWorld) throws {
        for number in 0..<count {
            let address = "10.0.\(number / 250).\(number % 250)"
            let body =
                #"{"Name":"web","ID":"web-\#(number)","Address":"\#(address)","Check":{"TTL":"1h","Status":"passing"}}"#
            let (answer, usedPool) = try ask(world, "PUT", "agent/service/register", body)
            try #require(answer.status == 200 && !usedPool, "registration \(number) reads the whole node")
        }
    }

    private func registerCheck(output: String, in world: ConsulWorld) throws {
        let body = #"{"Node":"a","Address":"10.0.0.1","Check":{"CheckID":"c","Output":"\#(output)"}}"#
        try #require(try world.ask("PUT", "/v1/catalog/register", body).status == 200)
    }

    private func addressQuery(for service: String) -> [UInt8] {
        let labels = [service, "service", "consul"].flatMap { [UInt8($0.utf8.count)] + Array($0.utf8) }
        return [0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0] + labels + [0, 0, 1, 0, 1]
    }

    @Test(
        "a request moves to the pool when its data grows, and its work is linear in the instances of a node")
    func readsMove() throws {
        // Reading the node's 300 checks once for each instance would take 90,000 units.
        let world = try makeWorld { $0.maxWorkUnits = 5000 }
        let paths = [
            "agent/services", "agent/checks", "agent/metrics", "agent/health/service/name/web",
            "health/service/web", "health/checks/web", "health/state/any", "catalog/service/web",
            "internal/ui/services", "internal/ui/nodes",
        ]
        try registerInstances(2, in: world)
        for path in paths { #expect(try !ask(world, "GET", path).usedPool, "\(path)") }
        try registerInstances(300, in: world)
        for path in paths {
            let (answer, usedPool) = try ask(world, "GET", path)
            #expect(answer.status == 200 && usedPool, "\(path)")
        }
        #expect(try ask(world, "GET", "health/checks/web").answer.body.ranges(of: "CheckID").count == 300)
        #expect(try !ask(world, "PUT", "agent/check/pass/service:web-7").usedPool)

        let before = world.server.pool.counters.started
        _ = try world.server.answer(toQuestion: addressQuery(for: "none"), on: world.loop, isWhole: false)
            .wait()
        // A packet needs only a few of the instances, and the list of services none.
        let packet = try world.server.answer(
            toQuestion: addressQuery(for: "web"), on: world.loop, isWhole: false
        )
        .wait()
        #expect(try world.ask("GET", "/v1/catalog/services").body.contains("web"))
        #expect(world.server.pool.counters.started == before && packet?[7] == 3)
        let response = try world.server.answer(
            toQuestion: addressQuery(for: "web"), on: world.loop, isWhole: true
        )
        .wait()
        #expect(world.server.pool.counters.started == before + 1 && response?[6] == 1 && response?[7] == 44)
    }

    @Test("a regular expression over one row moves to the pool, and is refused above the work limit")
    func patterns() throws {
        let world = try makeWorld { $0.maxWorkUnits = 3000 }
        try registerCheck(output: String(repeating: "lorem ipsum ", count: 300) + "error", in: world)
        #expect(try !ask(world, "GET", "health/node/a?filter=Status==critical").usedPool)
        let served = try ask(world, "GET", "health/node/a?filter=Output+matches+`(?i).{0,5}ERROR`")
        #expect(served.usedPool && served.answer.body.contains("lorem"))
        let refused = try ask(world, "GET", "health/node/a?filter=Output+matches+`.{0,300}error`").answer
        #expect(refused.status == 422 && refused.body.contains("--consul-max-request-work"))
        #expect(world.server.pool.counters.refusedWork == 1)
    }

    @Test("contains is charged for the bytes that it compares")
    func longContains() throws {
        let world = try makeWorld { $0.maxWorkUnits = 3000 }
        let words = (0..<700).map { "w\($0)" }.joined()
        try registerCheck(output: words + String(repeating: "a", count: 100_000), in: world)
        let path = "health/node/a?filter=Output+contains+"
        #expect(try ask(world, "GET", path + words.suffix(1000)).answer.body.contains("w699"))
        #expect(try ask(world, "GET", path + String(repeating: "a", count: 1000) + "b").answer.status == 422)
    }

    @Test("work ends soon after it is cancelled")
    func cancellation() throws {
        let budget = RequestBudget.unlimited
        var isCancelled = false
        budget.isCancelled = { isCancelled }
        for _ in 0..<10_000 { try budget.charge(units: 1) }
        isCancelled = true
        #expect(throws: (any Error).self) { for _ in 0..<5000 { try budget.charge(units: 1) } }
        #expect(budget.exceeded == .cancelled)
    }

    @Test("the size of a filter's compiled expressions and the number of parameters are limited")
    func requestSize() throws {
        let world = try makeWorld()
        let filter = Array(repeating: "Node+matches+`a{900}`", count: 30).joined(separator: "+or+")
        #expect(try world.ask("GET", "/v1/catalog/nodes?filter=" + filter).body.contains("20000 steps"))
        #expect(
            try world.ask("GET", "/v1/health/service/a?" + String(repeating: "tag=a&", count: 257)).status
                == 400)
    }

    @Test("a read above the byte limit is refused, but listing the keys and saving a snapshot still work")
    func bytes() throws {
        let world = try makeWorld { $0.maxResponseBytes = 300_000 }
        for key in 0..<4 { _ = try world.ask("PUT", "/v1/kv/\(key)", String(repeating: "x", count: 100_000)) }
        let refused = try world.ask("GET", "/v1/kv/?recurse")
        #expect(refused.status == 413 && refused.body.contains("--consul-max-response-bytes"))
        #expect(try world.ask("GET", "/v1/kv/?keys").body == #"["0","1","2","3"]"#)
        #expect(try world.ask("GET", "/v1/kv/0?raw").body.utf8.count == 100_000)
        #expect(try world.ask("GET", "/v1/snapshot").status == 200)
    }

    @Test("a response that repeats a small amount of data is refused by its own size")
    func amplification() throws {
        let world = try makeWorld { $0.maxResponseBytes = 300_000 }
        try registerInstances(20, in: world)
        let check = #"{"Name":"node","TTL":"1h","Notes":"\#(String(repeating: "n", count: 30_000))"}"#
        #expect(try world.ask("PUT", "/v1/agent/check/register", check).status == 200)
        for path in ["health/service/web", "agent/health/service/name/web"] {
            #expect(try world.ask("GET", "/v1/" + path).status == 413, "\(path)")
        }
        let service = String(repeating: "${name.full}", count: 500)
        let template =
            #"{"Name":"t","Template":{"Type":"name_prefix_match"},"Service":{"Service":"\#(service)"}}"#
        #expect(try world.ask("POST", "/v1/query", template).status == 200)
        #expect(
            try world.ask("GET", "/v1/query/\(String(repeating: "t", count: 1000))/execute").status == 413)
    }

    @Test("a write that starts again on the pool takes effect once", arguments: [300, 1000])
    func writes(checks: Int) throws {
        // The smaller body is parsed on the event loop and runs out of budget while it reads the store.
        let world = try makeWorld()
        let list = Array(repeating: #"{"TTL":"1h","Notes":"a"}"#, count: checks).joined(separator: ",")
        let before = try world.ask("GET", "/v1/health/state/any").index
        let (answer, usedPool) = try ask(
            world, "PUT", "agent/service/register", #"{"Name":"web","Checks":[\#(list)]}"#)
        #expect(answer.status == 200 && usedPool)
        let after = try world.ask("GET", "/v1/health/checks/web")
        #expect(after.index == before + 1 && after.body.ranges(of: "CheckID").count == checks)
    }

    @Test("a blocking query on the pool waits and sees the change")
    func blocking() throws {
        let world = try makeWorld()
        try registerInstances(100, in: world)
        let index = try world.ask("GET", "/v1/health/state/any").index
        let (client, before) = (try world.client(), world.server.pool.counters.started)
        try client.ask("GET", "/v1/health/state/any?index=\(index)")
        #expect(try client.answer() == nil && world.server.pool.counters.started == before + 1)
        _ = try world.ask("PUT", "/v1/agent/check/fail/service:web-7")
        #expect(try client.answer()?.body.contains("critical") == true)
    }

    @Test("a full queue refuses new reads, takes woken queries, and does not hold up writes")
    func queues() throws {
        let threads = NIOThreadPool(numberOfThreads: 1)
        threads.start()
        defer { try? threads.syncShutdownGracefully() }
        var settings = ConsulSettings()
        settings.requestLimits.maxQueuedRequests = 20
        let pool = ConsulServer(service: try MemoryService(), settings: settings, background: threads).pool
        let (gate, done) = (DispatchSemaphore(value: 0), DispatchSemaphore(value: 0))
        let order = Mutex<[String]>([])
        func submit(_ name: String, in queue: RequestPool.Queue, isAdmitted: Bool = false) {
            pool.run(in: queue, isAdmitted: isAdmitted) { _, _ in
                if name == "first" { gate.wait() }
            } completion: { result in
                var name = name
                if case .failure(let fault as ConsulFault) = result { name += " \(fault.status.code)" }
                order.withLock { $0.append(name) }
                done.signal()
            }
        }
        submit("first", in: .reads)
        for _ in 1..<20 { submit("read", in: .reads) }
        submit("late", in: .reads)
        submit("woken", in: .reads, isAdmitted: true)
        submit("write", in: .writes)
        gate.signal()
        for _ in 0..<23 { done.wait() }
        let names = order.withLock { $0 }
        #expect(names.prefix(6) == ["late 429", "first", "read", "read", "read", "write"])
        #expect(names.last == "woken" && pool.counters.queued == 0 && pool.counters.refusedQueueFull == 1)
    }
}

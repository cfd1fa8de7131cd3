import SynodClient
import SynodTesting
import Testing

@Suite("Recipes under faults") struct RecipeFaultTests {
    /// The bodies that are running, and the tokens of the fenced writes that have succeeded.
    private struct Holders {
        let running = Shared((exclusive: 0, shared: 0))
        let writes = Shared<[(revision: Int64, token: FencingToken, isShared: Bool)]>([])

        func hold(
            _ token: FencingToken, isShared: Bool = false, limit: Int = .max, _ client: EtcdClient,
            _ run: FaultRun
        ) async throws {
            let now = running.update { count in
                if isShared { count.shared += 1 } else { count.exclusive += 1 }
                return count
            }
            defer { running.update { if isShared { $0.shared -= 1 } else { $0.exclusive -= 1 } } }
            let isAllowed = now.exclusive == 0 && now.shared <= limit || now == (1, 0)
            run.expect(isAllowed || run.revokesLeases, "holders exclude each other, but \(now) run")
            try await run.work()
            let write = try await client.transaction(if: [.holding(token)]) { Put("resource", "") }
            if write.succeeded { writes.update { $0.append((write.revision, token, isShared)) } }
        }

        func checkTokens(_ run: FaultRun) {
            let all = writes.value.sorted { $0.revision < $1.revision }
            for (index, later) in all.enumerated() {
                let isFenced = all[..<index].allSatisfy {
                    $0.token < later.token || $0.isShared && later.isShared
                }
                run.expect(isFenced, "a fenced write has a higher token than all before it")
            }
        }
    }

    @Test("a lock has one holder at a time, with rising tokens")
    func lock() async throws {
        try await FaultRun.forEachSeed { run in
            let holders = Holders()
            try await run.exercise { client in
                if run.draw(4) == 0 {
                    try await client.withLockIfAvailable("l", ttl: FaultRun.ttl) {
                        try await holders.hold($0, client, run)
                    }
                }
                try await client.withLock("l", ttl: FaultRun.ttl, timeout: run.timeout) {
                    try await holders.hold($0, client, run)
                }
            }
            holders.checkTokens(run)
        }
    }

    @Test("a writer never runs beside a reader or another writer")
    func readWriteLock() async throws {
        try await FaultRun.forEachSeed { run in
            let holders = Holders()
            try await run.exercise { client in
                guard run.draw(3) > 0 else {
                    return try await client.withLock("l", ttl: FaultRun.ttl) {
                        try await holders.hold($0, client, run)
                    }
                }
                try await client.withReadLock("l", ttl: FaultRun.ttl, timeout: run.timeout) {
                    try await holders.hold($0, isShared: true, client, run)
                }
            }
            holders.checkTokens(run)
        }
    }

    @Test("a semaphore never has more holders than its limit")
    func semaphore() async throws {
        try await FaultRun.forEachSeed { run in
            let (holders, limit) = (Holders(), 1 + run.draw(3))
            try await run.exercise { client in
                try await client.withSemaphore("s", limit: limit, ttl: FaultRun.ttl, timeout: run.timeout) {
                    try await holders.hold($0, isShared: true, limit: limit, client, run)
                }
            }
        }
    }

    @Test("each group that passes a barrier has exactly its parties")
    func barrier() async throws {
        try await FaultRun.forEachSeed(also: [280, 300]) { run in
            let (parties, passed) = (2 + run.draw(3), Shared<Set<Int64>>([]))
            let watch = try await run.observer.watch(.prefix("b/"))
            let groups = Shared<[Set<Int64>]>([])
            let witness = run.cluster.start {
                var arrivals = Set<Int64>()
                for try await event in watch where event.kind == .put {
                    guard event.entry.name == "b/released", let last = Int64(event.entry.text) else {
                        arrivals.insert(event.revision)
                        continue
                    }
                    let group = arrivals.filter { $0 <= last }
                    arrivals.subtract(group)
                    groups.update { $0.append(group) }
                }
            }
            try await run.exercise { client in
                try await client.withBarrier("b", parties: parties, ttl: FaultRun.ttl, timeout: run.timeout) {
                    token in
                    passed.update { _ = $0.insert(token.revision) }
                    try await run.work()
                }
            }
            witness.cancel()
            let end = await failure { try await witness.value }
            for group in groups.value {
                run.expect(group.count >= parties, "\(parties) callers have arrived when a group is released")
                run.expect(
                    passed.value.intersection(group).count <= parties, "at most \(parties) pass together")
            }
            run.expect(
                end == .compacted || passed.value.isSubset(of: groups.value.joined()),
                "nobody passes without a release")
        }
    }

    @Test("an increment that returns is counted once, and one that is refused is not")
    func counter() async throws {
        try await FaultRun.forEachSeed { run in
            let (values, doubts) = (Shared<[CounterValue]>([]), Shared(0))
            try await run.exercise { client in
                do {
                    let value = try await client.increment("n")
                    values.update { $0.append(value) }
                } catch {
                    if [nil, .outcomeUnknown].contains((error as? ClientError)?.code) {
                        doubts.update { $0 += 1 }
                    }
                    throw error
                }
            }
            let returned = values.value.sorted { $0.revision < $1.revision }.map(\.value)
            let total = Int(try await run.observer.increment("n", by: 0).value)
            run.expect(zip(returned, returned.dropFirst()).allSatisfy(<), "values rise with their revisions")
            run.expect(
                (returned.count...returned.count + doubts.value).contains(total),
                "the total \(total) counts \(returned.count) increments")
        }
    }

    @Test("a queue loses no item, and gives each to one worker at a time")
    func queue() async throws {
        try await FaultRun.forEachSeed { run in
            let (last, enqueued, running) = (Shared(0), Shared<Set<String>>([]), Shared<Set<String>>([]))
            let (processed, finished) = (Shared<Set<String>>([]), Shared<Set<String>>([]))
            @Sendable func process(with client: EtcdClient, timeout: Duration?, works: Bool) async throws {
                let text = try await client.withNextItem(in: "q", ttl: FaultRun.ttl, timeout: timeout) {
                    item in
                    let text = item.entry.text
                    run.expect(
                        running.update { $0.insert(text).inserted } || run.revokesLeases,
                        "item \(text) has one worker")
                    defer { running.update { _ = $0.remove(text) } }
                    run.expect(
                        !finished.value.contains(text) || run.revokesLeases,
                        "the finished item \(text) does not come back")
                    if works { try await run.work() }
                    processed.update { _ = $0.insert(text) }
                    return text
                }
                run.expect(finished.update { $0.insert(text).inserted }, "item \(text) is finished once")
            }
            try await run.exercise { client in
                let text = last.update { number in
                    number += 1
                    return "\(number)"
                }
                try await client.enqueue(text, in: "q")
                enqueued.update { _ = $0.insert(text) }
                try await process(with: client, timeout: run.timeout, works: true)
            }
            while await failure({ try await process(with: run.observer, timeout: .zero, works: false) })
                == nil
            {}
            run.expect(enqueued.value.isSubset(of: processed.value), "every item is processed")
        }
    }
}

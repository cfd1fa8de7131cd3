import Automata

/// The clients of a run, with their checkers. Each API has two writers and a watcher of one key, and locks with two contenders.
@Simulated final class Workload {
    private typealias Contention = @Simulated (ClientProcess, LockChecker) -> Void

    static let key: String = "list"

    let machines: [Machine] = [Machine("left"), Machine("right")]
    let operatorMachine = Machine("operator")
    let lists: [(api: API, checker: ListChecker)]
    var servers: @Simulated () -> [Machine] = { [] }
    var areWritersPaused: Bool = false

    private var locks: [(checker: LockChecker, contend: Contention)] = []
    private var watches: [KeyWatch] = []
    /// The next etcd watcher resumes this one's watch, also after a restore or a cutover.
    private var latestEtcdWatch: KeyWatch?
    private var processes: [ClientProcess] = []
    private let longestPause: UInt64 = World.random.element([300, 1000, 2000])

    init(_ apis: [API]) {
        lists = apis.map { ($0, ListChecker("the \($0) key")) }
        for api: API in apis { addLocks(of: api) }
    }

    /// Many holds outlast any fault, so that only the loss of the lock ends them.
    static func holdingTime() -> TimeSpan {
        World.oneIn(2) ? .seconds(600) : World.span(milliseconds: 100...3000)
    }

    static func retryPause() -> TimeSpan { World.span(milliseconds: 200...1500) }

    var summary: String {
        let writes: Int = lists.reduce(0) { $0 + $1.checker.acknowledgedWrites }
        return "\(writes) writes, \(locks.reduce(0) { $0 + $1.checker.acquisitions }) holds"
    }

    var holders: [ClientProcess] { locks.compactMap(\.checker.holder) }

    var waiters: [ClientProcess] { processes.filter { $0.isAlive && $0.waitsAt != nil } }

    var watchers: [ClientProcess] { watches.map(\.client) }

    var knowledge: [ListChecker.Knowledge] { lists.map(\.checker.knowledge) }

    /// Accepts a documented loss: what was confirmed at `earliest` must remain, and nothing from after `latest` may.
    func rewind(between earliest: [ListChecker.Knowledge], and latest: [ListChecker.Knowledge]) {
        for (index, list) in lists.enumerated() {
            list.checker.knowledge = .init(
                confirmed: earliest[index].confirmed, possible: latest[index].possible)
        }
        latestEtcdWatch?.mayBeAhead = true
    }

    func start() {
        for (api, checker) in lists {
            for machine: Machine in machines {
                let writer: ClientProcess = process("\(api)-writer", on: machine)
                let keys: any KeyClient = api.keyClient(in: writer)
                writer.loop { [self] in
                    if !areWritersPaused { try await Self.append(with: keys, checker) }
                    await writer.wait(World.span(milliseconds: 0...(World.oneIn(3) ? 1 : longestPause)))
                }
            }
            startWatcher(of: api, checker)
            guard api != .chubby, World.random.coin() else { continue }
            let prober: ClientProcess = process("\(api)-prober", on: World.random.element(machines))
            prober.loop { [self, probe = ChangeProbe(prober)] in
                if !areWritersPaused { try await World.random.element(probe.rounds(of: api)).run() }
                await prober.wait(World.span(milliseconds: 200...2000))
            }
        }
        for (checker, contend) in locks {
            for machine: Machine in machines { contend(process("contender", on: machine), checker) }
        }
    }

    /// A guest reads the servers' addresses only when it starts.
    func restartLibraries() {
        guard machines.contains(where: { !$0.guests.isEmpty }) else { return }
        stop()
        start()
    }

    func stop() {
        for process: ClientProcess in processes where process.isAlive { process.crash() }
        watches = []
    }

    /// Whether a new client of each API can read and write through this server.
    func isServed(by server: Machine) async -> Bool {
        let probe = ClientProcess("probe", on: operatorMachine) { [server] }
        do {
            for (api, checker) in lists { try await Self.append(with: api.keyClient(in: probe), checker) }
            return true
        } catch {
            World.trace("the probe of \(server.name) fails: \(error)")
            return false
        }
    }

    func expectWatchersToCatchUp() async {
        for watch: KeyWatch in watches {
            let value: String = watch.checker.knowledge.confirmed
            await World.expect("a watcher catches up", within: .seconds(30)) { watch.value.hasPrefix(value) }
        }
    }

    /// A probe gives a round up when a request fails, which a healthy cluster must not make it do every time.
    func expectProbesToSucceed() async {
        let probe = ChangeProbe(ClientProcess("prober", on: operatorMachine, servers: servers))
        for round: ChangeProbe.Round in lists.flatMap({ probe.rounds(of: $0.api) }) {
            await World.expect("the probe \"\(round.name)\" succeeds", within: .seconds(30)) {
                (try? await round.run()) != nil
            }
        }
    }

    /// Accepts that revisions and fencing tokens repeat.
    func forgetRevisions() {
        for (lock, _) in locks { lock.forgetTokens() }
        latestEtcdWatch = nil
    }

    func releaseLocks() { for (lock, _) in locks { lock.isReleaseRequested = true } }

    /// Waits a little for a moment at which each lock has a holder that is likely to keep it.
    func awaitLongHolds() async {
        for _ in 0..<3 {
            let before: [Int] = locks.map(\.checker.acquisitions)
            await World.wait(.seconds(2))
            if holders.count == locks.count, before == locks.map(\.checker.acquisitions) { return }
        }
    }

    /// Returns a lock holder just after its renewal was confirmed, or nil if none renews.
    func awaitRenewal() async -> ClientProcess? {
        let start: Instant = World.now
        while World.now < start + .seconds(10), lists.contains(where: { [.etcd, .consul].contains($0.api) }) {
            await World.wait(.milliseconds(10))
            for (lock, _) in locks where lock.renewedAt > start { return lock.holder }
        }
        return nil
    }

    /// The holder of a lock crashes, and its session must not outlive it by much.
    func crashHolder() async {
        let (lock, contend) = World.random.element(locks)
        await World.expect("\(lock.name) has a holder", within: lock.handoverLimit * 2) { lock.holder != nil }
        guard let holder: ClientProcess = lock.holder else { return }
        let before: Int = lock.acquisitions
        World.trace("\(holder.name) crashes")
        holder.crash()
        contend(process("contender", on: holder.machine), lock)
        await World.expect("\(lock.name) passes on", within: lock.handoverLimit) {
            lock.acquisitions > before
        }
    }

    private static func append(with keys: any KeyClient, _ checker: ListChecker) async throws {
        let floor: String = checker.knowledge.confirmed
        let found: Versioned = try await keys.read(key)
        checker.onSeen(found.value, atLeast: floor)
        let value: String = checker.beginAppend(to: found.value)
        let isWritten: Bool = try await keys.write(key, value, ifVersion: found.version)
        if isWritten { checker.onAcknowledged(value) } else { checker.onRefused(value) }
    }

    private func process(_ role: String, on machine: Machine) -> ClientProcess {
        let process = ClientProcess("\(role)-\(processes.count)", on: machine, servers: servers)
        processes.append(process)
        return process
    }

    private func startWatcher(of api: API, _ checker: ListChecker) {
        let client: ClientProcess = process("\(api)-watcher", on: World.random.element(machines))
        let watch = KeyWatch(client, checker)
        switch api {
        case .etcd:
            if let latestEtcdWatch { watch.resume(after: latestEtcdWatch) }
            latestEtcdWatch = watch
            client.loop { [etcd = EtcdWireClient(client)] in try await etcd.watch(watch) }
        case .zookeeper:
            client.loop { [keeper = ZooKeeperWireClient(client)] in try await keeper.watch(watch) }
        case .consul: client.loop { try await ConsulWireClient(client).watch(watch) }
        case .chubby: return
        }
        watches.append(watch)
    }

    /// A limit is the longest session of that kind with its lock-delay, and 5 s for the next contender.
    private func addLocks(of api: API) {
        func add(_ name: String, limit: UInt64, _ contend: @escaping Contention) {
            locks.append((LockChecker(name, handoverLimit: .seconds(limit)), contend))
        }
        switch api {
        case .etcd where World.oneIn(4), .chubby:
            add("SynodClient's \(api) lock", limit: api == .etcd ? 10 : 29) {
                LibraryContender.start(as: $0, api, $1)
            }
        case .etcd:
            let queues: Bool = !World.oneIn(4)
            add("the etcd lock", limit: 25) { client, lock in
                client.loop { try await EtcdWireClient(client).contend(for: lock, queues: queues) }
            }
        case .zookeeper:
            add("the ZooKeeper lock", limit: 17) { client, lock in
                // Most servers raise this timeout to their default minimum.
                let keeper = ZooKeeperWireClient(client, timeoutMilliseconds: World.oneIn(4) ? 2000 : nil)
                client.loop { try await keeper.contend(for: lock) }
            }
        case .consul:
            add("the renewed Consul lock", limit: 25) { client, lock in
                client.loop { try await ConsulWireClient(client).contendByRenewing(for: lock) }
            }
            add("the monitored Consul lock", limit: 50) { client, lock in
                if World.oneIn(3) { client.useClientAgent() }
                client.loop { try await ConsulWireClient(client).contendByMonitoring(for: lock) }
            }
        }
    }
}

import Automata
import CSimulatedLibc
import Glibc

/// A server on its machine, under a supervisor that restarts it as systemd does.
@Simulated final class ServerUnit {
    /// A process with its memory. Its files stay on the machine under other names.
    struct Snapshot {
        fileprivate let guest: Guest
        fileprivate let files: [String]
        fileprivate let mayBootstrapAlone: Bool
    }

    /// What a server keeps on its machine.
    static let files: [String] = ["data", AuditChecker.fileName]
    static let (peerPort, metricsPort, adminPort): (UInt64, UInt64, UInt64) = (2380, 2381, 2383)

    let machine: Machine
    /// How it finds its cluster.
    var clusterFlags: [String] = []
    var extraFlags: [String] = []
    var servedAPIs: [API]
    var peerScheme: String = "http"
    /// Whether its disk gives it a reason to exit. Any other exit that the operator has not asked for fails the run.
    var mayExit: Bool = false
    /// Whether it belongs to a cluster that the operator has replaced, or that wiped servers have bootstrapped. Nothing else
    /// excuses an exit in favor of another cluster.
    var mayBeReplaced: Bool = false {
        didSet { hasGivenWay = false }
    }
    /// Whether it has exited in favor of another cluster.
    private(set) var hasGivenWay: Bool = false
    /// What the operator does before the next start if the server exits with this message.
    var remedy: (message: String, apply: @Simulated () -> Void)?
    /// Whether the supervisor keeps it running.
    var isEnabled: Bool = false
    private(set) var guest: Guest?
    private(set) var starts: Int = 0
    /// Whether its latest process had the flags of a cluster of one.
    private(set) var mayBootstrapAlone: Bool = false
    /// The times at which it has proposed, as the leader, to remove a dead voter.
    private(set) var deadVoterRemovals: [Instant] = []
    private var hasReportedReady: Bool = false
    private let readiness = Condition()
    private let plan: SitePlan

    init(_ name: String, _ plan: SitePlan) {
        (machine, self.plan, servedAPIs) = (Machine(name), plan, plan.servedAPIs)
        machine.properties.is_cpu_busy = plan.hasBusyCPUs
        machine.extraLatency = plan.peerLatency
    }

    var name: String { machine.name }
    var peerURL: String { "\(peerScheme)://\(machine.host):\(Self.peerPort)" }
    var soleMemberFlag: String { "--initial-cluster=\(name)=\(peerURL)" }
    var flagsToBootstrapAlone: [String] {
        plan.firstServerListsItself ? ["--join=\(machine.host)", "--bootstrap-expect=1"] : [soleMemberFlag]
    }
    var identityFlags: [String] {
        ["--name=\(name)", "--data-dir=data", "--initial-advertise-peer-urls=\(peerURL)"]
    }

    func start() {
        isEnabled = true
        resume()
    }

    /// Starts the server if it should be running and is not.
    func resume() {
        guard isEnabled, guest == nil, machine.hasPower else { return }
        let flags: [[String]] = [
            identityFlags, listenerFlags, plan.flags, clusterFlags, extraFlags, World.settings.serverFlags,
        ]
        let started = Guest([RunDirectory.server, "serve"] + flags.joined(), on: machine)
        hasReportedReady = false
        started.onLine = { [self] line in
            if !plan.damagesDisks, line.contains("the store is damaged") || line.contains("stores differ") {
                World.fail("\(name) has damaged its own store:\n  \(line)")
            }
            if line.contains("removing the dead voter") { deadVoterRemovals.append(World.now) }
            guard !hasReportedReady, line.contains("ready to serve client requests") else { return }
            if hasGivenWay { World.fail("\(name) serves again after it has stopped for another cluster") }
            hasReportedReady = true
            readiness.signal()
        }
        started.onExit = { [self] exit in
            guest = nil
            let givesWay: Bool = exit == .code(1) && started.output.contains("the other cluster lacks")
            if givesWay, !mayBeReplaced {
                World.fail(
                    "\(name) has stopped for a cluster that has not replaced its own:\n  \(started.lastLines)"
                )
            }
            hasGivenWay = hasGivenWay || givesWay
            guard isEnabled, exit != .killed else { return }
            if let remedy, started.output.contains(remedy.message) {
                remedy.apply()
            } else if exit != .restart, !mayExit, !givesWay {
                World.fail("\(name) has exited with \(exit):\n  \(started.lastLines)")
            }
            World.schedule(at: World.now + (exit == .restart ? .zero : .seconds(5))) { self.resume() }
        }
        (guest, mayBootstrapAlone) = (started, hasFlagsToBootstrapAlone)
        starts += 1
        if World.oneIn(6) { interruptStartup(of: started) }
    }

    /// The flags may still name an address from which the server has moved.
    private var hasFlagsToBootstrapAlone: Bool {
        guard clusterFlags.count == 1 else { return clusterFlags.contains("--bootstrap-expect=1") }
        return clusterFlags[0].hasPrefix("--initial-cluster=") && !clusterFlags[0].contains(",")
    }

    /// Ends the process at one of its first fsyncs, where a start, a join or a repair is half done.
    private func interruptStartup(of started: Guest) {
        var stepsLeft: Int = World.random.number(in: 1...World.random.element([15, 60]))
        started.onDiskBusy = { [self] in
            stepsLeft -= 1
            guard stepsLeft == 0 else { return }
            interrupt(losingPower: plan.toleratesTornWrites && World.random.coin())
        }
    }

    /// Ends a process that is starting, and starts the next one at once.
    func interrupt(losingPower: Bool) {
        guard let guest else { return }
        World.trace("fault: \(losingPower ? "powerFailure" : "crash") during the start of \(name)")
        if losingPower { machine.losePower() } else { guest.kill() }
        machine.hasPower = true
        resume()
    }

    /// Returns at the moment at which a supervisor would consider the start complete.
    func awaitReadyMessage() async {
        guard await readiness.wait(until: World.now + .seconds(90), { hasReportedReady }) else {
            World.fail("\(name) does not report that it is ready:\n  \(guest?.lastLines ?? "")")
        }
        guest?.onDiskBusy = {}
    }

    func kill() {
        isEnabled = false
        guest?.kill()
    }

    func terminate() async {
        isEnabled = false
        guest?.send(SIM_SIGNAL, a: UInt64(SIGTERM))
        await World.expect("\(name) stops on SIGTERM", within: .seconds(30)) { guest == nil }
    }

    /// Keeps the process as it is, and starts the next one on a copy of its files.
    func saveAndRestart() -> Snapshot {
        guard let saved: Guest = guest else { World.fail("\(name) is not running") }
        World.trace("\(name) is saved with its memory")
        let snapshot = Snapshot(
            guest: saved, files: machine.names(in: ".").filter { Self.files.contains($0) },
            mayBootstrapAlone: mayBootstrapAlone)
        saved.suspend()
        for file: String in snapshot.files {
            // The saved process has the original files open.
            machine.move(file, to: "saved-" + file)
            machine.copy("saved-" + file, to: file)
        }
        guest = nil
        start()
        return snapshot
    }

    /// The saved process continues on its own files, in place of the present one.
    func revert(to snapshot: Snapshot) {
        guest?.kill()
        World.trace("\(name) is reverted with its memory")
        for file: String in snapshot.files { machine.move("saved-" + file, to: file) }
        (guest, mayBootstrapAlone, hasReportedReady) = (snapshot.guest, snapshot.mayBootstrapAlone, true)
        starts += 1
        snapshot.guest.wake()
    }

    func stop() async { if World.random.coin() { kill() } else { await terminate() } }

    /// Runs a `synod` command, by default on the server's machine.
    func attempt(_ arguments: [String], on other: Machine? = nil) async -> (succeeded: Bool, output: String) {
        let machine: Machine = other ?? machine
        guard machine.hasPower else { return (false, "the machine is off") }
        let command = Guest([RunDirectory.server] + arguments, on: machine)
        let ended = Condition()
        command.onExit = { _ in ended.signal() }
        guard await ended.wait(until: World.now + .seconds(300), { command.exit != nil }) else {
            World.fail("synod \(arguments.joined(separator: " ")) does not end:\n  \(command.lastLines)")
        }
        World.trace("the command has printed: \(command.output)")
        return (command.exit == .code(0), command.output)
    }

    /// Repeats a command until it succeeds, or prints `done` because an earlier attempt had its effect.
    ///
    /// - Parameter cleanUp: Gets the output of each failed attempt, to undo what it or an earlier one has left behind.
    @discardableResult
    func run(
        _ arguments: [String], orFind done: String? = nil, cleanUp: (String) async -> Void = { _ in }
    ) async -> String {
        var last: String = ""
        for round: UInt64 in 0..<6 {
            let (succeeded, output) = await attempt(arguments)
            if succeeded || round > 0 && done.map(output.contains) == true { return output }
            last = output
            await cleanUp(output)
            await World.wait(.seconds(1 << round))
        }
        World.fail("synod \(arguments.joined(separator: " ")) keeps failing on \(name):\n  \(last)")
    }

    @discardableResult
    func admin(_ words: String..., orFind done: String? = nil) async -> String {
        await run(["admin"] + words + ["--data-dir=data"], orFind: done)
    }

    private var listenerFlags: [String] {
        let host: String = machine.host
        var flags: [String] = [
            "--apis=\(SweepSettings.names(servedAPIs))", "--listen-peer-urls=\(peerURL)",
            "--listen-metrics-urls=http://\(host):\(Self.metricsPort)",
            "--listen-admin=\(host):\(Self.adminPort)",
        ]
        for api: API in servedAPIs {
            let address: String = "\(host):\(api.port)"
            flags +=
                api == .etcd
                ? ["--listen-client-urls=http://\(address)", "--advertise-client-urls=http://\(address)"]
                : ["--listen-\(api)=\(address)"]
        }
        return flags
    }
}

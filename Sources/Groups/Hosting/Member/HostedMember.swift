import Automata
import Glibc
import GroupCommunication
import NIOCore

/// The process that a `HostedMember` hosts: a member of a group, or a process of a program.
protocol Resident: AnyObject {
    /// The membership under the former name is over, and the host has a new one.
    /// - Parameter isLeftBehind: the process was a member, and the others go on without it.
    func onRenamed(isLeftBehind: Bool)
    func join(_ contacts: [ProcessID], _ lineage: Lineage)
    func found(_ lineage: Lineage, view: UInt64)
    func askToLeave()
    /// It was a member, and finds no group that goes on.
    func onWaiting()
    /// Which state it has, and whether that is its group's as it is now.
    var holding: (kept: KeptState?, isCurrent: Bool) { get }
    /// False while the process would only hold up the group again.
    var mayJoin: Bool { get }
    func onObserved(_ observation: HostObservation)
    /// The process cannot become a member again, and must close.
    func onReplaced()
    /// Called before the process joins or creates a group, and whenever its role changes.
    func onSeedRole(_ role: SeedRole)
}

/// Brings a process among the others of its name, and back whenever it is parted from them: asks who is
/// where, and carries out what `Reunion` makes of it.
///
/// Lives on the host's event loop.
final class HostedMember {
    /// How long a new process looks for a present or former member, and how long it waits to be admitted.
    private static let seekingLimit = TimeSpan.seconds(10)
    private static let joiningLimit = TimeSpan.seconds(30)
    /// After this time the process gives notice of the addresses that it waits for.
    private static let quietPatience = TimeSpan.seconds(3)
    /// How long a member that has left still answers others: see `GroupMember.Report.stopped`.
    private static let farewell = TimeAmount.milliseconds(200)
    /// A member that cannot leave, as too many others are away, ends after this time.
    static let leavingLimit = TimeAmount.seconds(10)
    /// A process that is excluded again and again waits longer, so that it does not hold up the others.
    private static let joiningPauses: [TimeAmount] = [
        .zero, .zero, .seconds(1), .seconds(2), .seconds(4), .seconds(8),
    ]
    private static let exclusionMemory = TimeSpan.seconds(60)
    /// For so long at least those are known that are no members any more, or none yet: with usual times ten seconds.
    private var memory: TimeSpan { host.settings.times.silence * 10 }

    let host: SocketHost
    weak var resident: (any Resident)?
    private var reunion: Reunion<HostAddress>
    private let inquiries: Inquiries
    private var nextRound: Scheduled<Void>?
    private var exclusions: (count: Int, last: Instant)?
    /// Since when the process is in no group that goes on, and the addresses of its last notice.
    private var apart: (since: Instant, said: [HostAddress])?
    private var joined: EventLoopPromise<Void>?
    private var goneOn: [EventLoopPromise<Void>] = []
    private var left: EventLoopPromise<Void>?
    private(set) var isOver = false
    private var isGivenUp = false
    /// When a member last responded. One round in which a busy member is late does not end a join.
    private var memberSeen: Instant?
    private var role: SeedRole?
    private var staleSeeds: Set<HostAddress> = []
    /// The members of the last installed view.
    private(set) var members: [ProcessID] = []

    /// - Parameter isDurable: whether a `DurableLog` decides which group may deliver, so that any may form.
    init(_ host: SocketHost, isDurable: Bool = false) {
        self.host = host
        host.takeName()
        let name = host.ownEntry.givenName
        reunion = Reunion(
            host.me, name: name, rule: isDurable ? .larger : host.settings.mergeRule, at: host.now)
        reunion.creation = isDurable ? .always : host.settings.creationRule
        inquiries = Inquiries(host)
        host.onInquiry = { [weak self] in self?.onInquiry(by: $0) }
        inquiries.onHearsay = { [weak self] in
            if let self { reunion.heard(of: $0.seat, self.host.now) }
        }
    }

    private var loop: any EventLoop { host.loop }
    var takesRequests: Bool { !isOver && left == nil }
    var lineage: Lineage? { reunion.own.lineage }
    var isGoing: Bool { reunion.own.stage == .going }

    // MARK: Joining

    func join(through seeds: [HostAddress]) -> EventLoopFuture<Void> {
        let promise = loop.makePromise(of: Void.self)
        joined = promise
        inquiries.seeds = Seeds(seeds, on: loop)
        guard !isGivenUp else {
            failJoining(HostError.hasStopped)
            return promise.futureResult
        }
        host.listen().assumeIsolated().whenComplete { [self] result in
            switch result {
            case .failure(let error): failJoining(error)
            case .success:
                if seeds.isEmpty { noteRole(isSeed: true, seedCount: 1) }
                if seeds.isEmpty { carryOut(reunion.founding(today: Self.today)) } else { ask(after: .zero) }
                forgetStrangers([])
                scheduleObservation()
            }
        }
        return promise.futureResult
    }

    /// The caller of `join` was cancelled.
    func giveUpJoining() {
        isGivenUp = true
        failJoining(HostError.hasStopped)
    }

    private func failJoining(_ error: any Error) {
        joined?.fail(error)
        joined = nil
    }

    /// Fulfilled when the process is a member of a group that goes on.
    func goOn() -> EventLoopFuture<Void> {
        guard takesRequests else { return loop.makeFailedFuture(HostError.hasStopped) }
        guard !isGoing else { return loop.makeSucceededVoidFuture() }
        let promise = loop.makePromise(of: Void.self)
        goneOn.append(promise)
        reunion.goOn()
        loop.scheduleTask(in: TimeAmount(Self.joiningLimit)) { promise.fail(HostError.notTakenIn) }
        return promise.futureResult
    }

    private func scheduleObservation() {
        loop.assumeIsolated().scheduleTask(in: TimeAmount(HostObservation.interval)) { [weak self] in
            guard let self, !isOver else { return }
            resident?.onObserved(host.observe(members))
            scheduleObservation()
        }
    }

    // MARK: Rounds

    private static var today: UInt64 {
        var now = timespec()
        clock_gettime(CLOCK_REALTIME, &now)
        return UInt64(max(0, now.tv_sec)) * 1_000_000_000 + UInt64(now.tv_nsec)
    }

    private func ask(after pause: TimeAmount) {
        nextRound?.cancel()
        inquiries.breakOff()
        nextRound = loop.assumeIsolated().scheduleTask(in: pause) { [weak self] in
            guard let self, takesRequests else { return }
            refresh()
            // A former member need not hear from every address before it comes back.
            let isEager = reunion.own.stage == .seeking && reunion.own.view != nil
            inquiries.begin(isCalm: isGoing, isEager: isEager) { [weak self] seeds in
                guard let self else { return [] }
                return reunion.addresses(seeds: seeds, at: host.now)
            } end: { [weak self] in
                self?.onRound($0)
            }
        }
    }

    private func onRound(_ round: Inquiries.Outcome) {
        guard takesRequests else { return }
        if joined != nil, reunion.own.stage == .seeking {
            if let refusal = round.fatalRefusal(group: host.settings.cluster, isFirstRound: apart == nil) {
                return failJoining(refusal)
            }
        }
        if joined != nil && reunion.own.stage == .seeking || reunion.creation == .always {
            for (address, reason) in round.refusals where staleSeeds.insert(address).inserted {
                host.settings.notice("this process ignores the seed \(address): \(reason)")
            }
        }
        let addresses: Set<HostAddress> = Set(round.seeds.joined())
        noteRole(
            isSeed: round.findings.contains { $0.result == .itself && addresses.contains($0.address) },
            seedCount: addresses.count + round.unresolved.count)
        refresh()
        carryOut(reunion.consider(round.findings, seeds: round.seeds, at: host.now, today: Self.today))
        guard !isGoing, !isOver else { return }
        if reunion.own.stage == .seeking, reunion.own.view != nil { resident?.onWaiting() }
        let since = apart?.since ?? host.now
        apart = (since, apart?.said ?? [])
        let (waited, awaited) = (host.now.since(since), reunion.awaited + round.unresolved)
        if waited >= Self.quietPatience, !awaited.isEmpty, awaited != apart?.said {
            apart?.said = awaited
            host.settings.notice("this process is waiting for a response from \(HostAddress.list(awaited))")
        }
        if round.hasFoundMember { memberSeen = host.now }
        if host.now.since(memberSeen ?? since) >= Self.seekingLimit, reunion.own.stage == .seeking,
            !round.absentSeeds.isEmpty
        {
            failJoining(HostError.nobodyAnswers(round.absentSeeds))
        }
        guard waited >= Self.joiningLimit, joined != nil else { return }
        if let obstacle = round.obstacle(for: host) {
            let namesAddresses = reunion.own.stage == .seeking && !awaited.isEmpty
            host.settings.notice(
                obstacle
                    + (namesAddresses ? "; this process is waiting for \(HostAddress.list(awaited))" : ""))
        }
        failJoining(HostError.notTakenIn)
    }

    /// A running member does not ask its own address again, so it stays a seed.
    private func noteRole(isSeed: Bool, seedCount: Int) {
        let expected: Int? = host.settings.expectedMembers
        let next = SeedRole(
            name: host.ownEntry.label, isSeed: isSeed || expected ?? 0 > seedCount || role?.isSeed == true,
            seedCount: UInt64(max(1, seedCount, expected ?? 0)))
        guard next != role else { return }
        role = next
        resident?.onSeedRole(next)
    }

    private func carryOut(_ step: Reunion<HostAddress>.Step) {
        let wasMember = [.going, .waiting].contains(reunion.own.stage)
        switch step {
        case .stay: break
        case .withdraw: rename(isLeftBehind: false)
        case .giveUp(let address):
            let reason = "the member name \"\(host.settings.name)\" is already in use"
            guard joined == nil else { return failJoining(HostError.refused(address, reason)) }
            if wasMember { rename(isLeftBehind: true) }
            host.settings.notice("this process cannot rejoin and stops: \(reason) at \(address)")
            host.settings.onFailure(.refused(address, reason))
            resident?.onReplaced()
            return
        case .join(let contacts, let lineage):
            if wasMember || resident?.mayJoin != false { rename(isLeftBehind: wasMember) }
            guard resident?.mayJoin != false else { break }
            reunion.joins(contacts, lineage, as: host.me, at: host.now)
            resident?.join(contacts, lineage)
        case .found(let lineage, let view):
            if reunion.creation == .always {
                host.settings.log("this process has found no running group, and waits for other members")
            } else if reunion.own.kept != nil {
                host.settings.notice("this process is re-creating the group from its own state")
            } else {
                host.settings.log("this process is creating a new group")
            }
            rename(isLeftBehind: false)
            reunion.joins([], lineage, as: host.me, at: host.now)
            resident?.found(lineage, view: view)
        }
        ask(after: .nanoseconds(.random(in: reunion.pause)))
    }

    private func rename(isLeftBehind: Bool) {
        if isLeftBehind { host.settings.log("this process was excluded from the group") }
        refresh()
        host.takeName()
        inquiries.forget()
        reunion.seek(as: host.me, at: host.now)
        resident?.onRenamed(isLeftBehind: isLeftBehind)
    }

    /// Tells `reunion` what has changed without an event.
    private func refresh() {
        let entries = host.entries(of: members)
        reunion.seats = reunion.seats.map { seat in entries.first { $0.process == seat.process }?.seat ?? seat
        }
        let holding = resident?.holding
        let precedence = entries.reduce(host.settings.precedence) { max($0, $1.about.precedence) }
        reunion.has(holding?.kept, isCurrent: holding?.isCurrent == true, precedence: precedence)
    }

    private func onInquiry(by caller: HostEntry) -> Standing {
        if caller.process != host.me { reunion.wasAsked(by: caller.process, at: caller.address, host.now) }
        refresh()
        return reunion.own
    }

    // MARK: Views

    func onInstalled(_ view: View) {
        let removed = host.isIn ? members.filter { !view.contains($0) }.map(host.label) : []
        host.isIn = true
        members = view.members
        reunion.installed(view)
        reunion.seats = members.filter { $0 != host.me }.map { Seat($0, at: host.address(of: $0), name: "") }
        refresh()
        host.seekOnly(members)
        log(view, removed: removed)
        joined?.succeed()
        joined = nil
        onGoing()
    }

    /// The host may first have to ask for the names of new members.
    private func log(_ view: View, removed: [String]) {
        let entries = EventLoopFuture.whenAllComplete(view.members.map(host.findEntry), on: loop)
        entries.assumeIsolated().whenSuccess { [host] _ in
            let names = view.members.map(host.label).joined(separator: ", ")
            let rest = removed.isEmpty ? "" : "; removed: " + removed.joined(separator: ", ")
            host.settings.log("installed view \(view.number): \(names)\(rest)")
        }
    }

    func onWaits(_ waits: Bool) {
        host.settings.log("this process \(waits ? "cannot" : "can again") reach a majority of the members")
        reunion.waits(waits, at: host.now)
        if waits { ask(after: .zero) } else { onGoing() }
    }

    private func onGoing() {
        apart = nil
        for promise in goneOn { promise.succeed() }
        goneOn = []
    }

    /// A process's description. The host may have to ask other members for it.
    func findEntry(of process: ProcessID) -> EventLoopFuture<HostEntry> {
        if let entry = host.entry(of: process) { return loop.makeSucceededFuture(entry) }
        return members.contains(process)
            ? host.findEntry(of: process) : loop.makeFailedFuture(HostError.hasStopped)
    }

    func findName(of process: ProcessID) -> EventLoopFuture<String> { findEntry(of: process).map(\.name) }

    /// Forgets processes that were no members at the last call either. Until then a process that has left is
    /// told so; one that speaks later is known again.
    private func forgetStrangers(_ last: Set<ProcessID>) {
        loop.assumeIsolated().scheduleTask(in: TimeAmount(memory)) { [weak self] in
            guard let self, !isOver else { return }
            let strangers = Set(host.others).subtracting(members)
            host.forget(Array(strangers.intersection(last)))
            forgetStrangers(strangers)
        }
    }

    /// The process takes part no more: because it wanted to, or it joins again under another name.
    func onStopped(_ reason: GroupMember.Reason) {
        guard reason == .excluded else {
            let left = left
            loop.assumeIsolated().scheduleTask(in: Self.farewell) { left?.succeed() }
            return
        }
        var count = 0
        if let exclusions, host.now.since(exclusions.last) < Self.exclusionMemory {
            count = exclusions.count + 1
        }
        exclusions = (count, host.now)
        seekAgain(after: Self.joiningPauses[min(count, Self.joiningPauses.count - 1)], isLeftBehind: true)
    }

    /// The process is in the middle of a step.
    func seekAgain(after pause: TimeAmount = .zero, isLeftBehind: Bool) {
        let name = host.me
        loop.assumeIsolated().execute { [weak self] in
            guard let self, !isOver, host.me == name else { return }
            rename(isLeftBehind: isLeftBehind)
            guard let left else { return ask(after: pause) }
            reunion.leaves()
            left.succeed()
        }
    }

    // MARK: Ending

    func leave() -> EventLoopFuture<Void> {
        guard !isOver, reunion.own.stage != .seeking else { return loop.makeSucceededVoidFuture() }
        let promise = left ?? loop.makePromise(of: Void.self)
        if left == nil {
            left = promise
            loop.assumeIsolated().scheduleTask(in: Self.leavingLimit) { promise.succeed() }
            reunion.leaves()
            resident?.askToLeave()
        }
        return promise.futureResult
    }

    func close() -> EventLoopFuture<Void> {
        isOver = true
        nextRound?.cancel()
        inquiries.breakOff()
        failJoining(HostError.hasStopped)
        for promise in goneOn { promise.fail(HostError.hasStopped) }
        left?.succeed()
        return host.stop()
    }
}

extension TimeAmount {
    init(_ span: TimeSpan) { self = .nanoseconds(Int64(span.nanoseconds)) }
}

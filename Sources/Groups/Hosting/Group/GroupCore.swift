import Automata
import GroupCommunication
import Multicast
import NIOCore

/// What a `Group` does on its event loop.
final class GroupCore {
    let loop: any EventLoop
    private(set) var events: EventQueue<QueuedNews>!
    /// For the queue, whose reader outlives the member; nil when that has ended.
    private var myself: NIOLoopBoundBox<GroupCore?>!
    private var process: HostedProcess<LastingMember>!
    let member: HostedMember
    private(set) var post: PostDesk!
    /// The reader of the events keeps up.
    private var hasRoom = true
    private(set) var outgoing: MulticastQueue!
    private var left: EventLoopPromise<Void>?
    /// It has been asked to leave, and has not left in order.
    private var isLeaving = false
    /// The member waits for the group's state, and has much to hold back until then.
    private var holdsBack = false
    /// The last `.waits` that the application was told.
    private var isWaiting = false
    private var counts = GroupNumbers()
    private var journal: GroupJournal?
    private var stalls: StallReporter
    private var backoff: RejoinBackoff
    /// While the member postpones leaving for a state transfer.
    private var handOver: (since: Instant, done: EventLoopPromise<Void>)?
    /// False once the application can no longer provide its state.
    var hasApplication = true
    /// Nil without a state directory.
    private var log: LogHost?
    /// For `Group.history`: the last views that the application was told.
    private(set) var histories: [KeptState] = []

    init(
        _ settings: HostSettings, _ member: GroupMember.Settings,
        _ monitoring: MonitoredGroupMember.Monitoring, hasState: Bool,
        stored: (file: LogFile, log: StoredLog)?,
        on loop: any EventLoop
    ) throws {
        try settings.checkAbout()
        let limits = TimeSpan.seconds(1) ... .seconds(86_400)
        guard limits.contains(monitoring.progressTimeout), limits.contains(monitoring.stateTimeout) else {
            throw GroupError(
                .invalidSettings, "the progress timeout and the state timeout must be from 1 s to 24 h")
        }
        self.loop = loop
        let terms =
            "\(member.order) order, \(member.guarantee) multicast and \(hasState ? "a" : "no") state"
            + (stored == nil ? "" : " in state directories")
        let host = SocketHost(
            settings, protocolVersion: LastingMember.protocolVersion, terms: terms + settings.mergeTerms,
            on: loop)
        journal = try GroupJournal(of: host)
        host.neededHeartbeat = monitoring.neededHeartbeat
        stalls = StallReporter(host)
        backoff = RejoinBackoff(progressTimeout: monitoring.progressTimeout)
        self.member = HostedMember(host, isDurable: stored != nil)
        let myself = NIOLoopBoundBox<GroupCore?>(self, eventLoop: loop)
        self.myself = myself
        events = EventQueue { loop.execute { myself.value?.onDrained() } }
        outgoing = MulticastQueue(settings) { loop.execute { myself.value?.proceed() } }
        let process = HostedProcess<LastingMember>(on: host) { [weak self] in self?.onReport($0) }
        host.onMessage = { [weak self] in self?.onMessage(try $0.read(), from: $1) }
        (self.process, post) = (process, PostDesk(process))
        self.member.resident = self
        let life = LifeID(.random(in: .min ... .max))
        var lasting = LastingMember(
            life, as: host.me, settings: member, monitoring: monitoring, hasState: hasState && stored == nil)
        if let stored {
            lasting.keep(
                DurableLog(life, stored: stored.log, role: SeedRole(name: "", isSeed: false, seedCount: 1)))
            log = LogHost(stored.file, process) { [weak self] in self?.fail($0) }
        } else {
            lasting.awaitsLoading = settings.awaitsLoading
            if let kept = settings.inheritedHistory { lasting.inherit(kept) }
        }
        process.start(lasting)
    }

    private func fail(_ error: HostError) {
        guard !member.isOver else { return }
        member.host.settings.notice("this process stops: \(error)")
        member.host.settings.onFailure(error)
        onReplaced()
    }

    func goOn() -> EventLoopFuture<Void> {
        member.takesRequests ? log?.goOn() ?? member.goOn() : member.goOn()
    }

    func confirmState() { process.step(.requested(.loadedState)) }

    private func onMessage(_ message: LastingMessage, from sender: ProcessID) {
        if case .member(.group(let request)) = message, case .join = request,
            process.process?.membership?.risksDuplicateName(request, name: member.host.givenName) == true
        {
            return
        }
        process.step(.received(message, from: sender))
    }

    // MARK: Multicasting

    private func proceed() {
        while hasRoom, process.process?.hasRoom == true, let payloads = outgoing.next() {
            process.step(.requested(.multicast(payloads)))
        }
        guard let left, process.process?.hasSentAll != false, outgoing.isEmpty else { return }
        self.left = nil
        member.leave().cascade(to: left)
    }

    /// Fulfilled when no other member needs this one's state.
    func finishTransfers() -> EventLoopFuture<Void> {
        let pending = handOver ?? (since: member.host.now, done: loop.makePromise(of: Void.self))
        handOver = pending
        checkHandOver()
        if handOver != nil {
            member.host.settings.log("this process will leave when all members have the state")
        }
        return pending.done.futureResult
    }

    private func checkHandOver() {
        guard let (since, done) = handOver,
            process.process?.owesState(
                leavingSince: since, hasApplication: hasApplication, at: member.host.now) != true
        else { return }
        handOver = nil
        done.succeed()
    }

    /// Once everything that was to be multicast is on its way.
    func leave() -> EventLoopFuture<Void> {
        let promise = left ?? loop.makePromise(of: Void.self)
        if left == nil {
            (left, isLeaving) = (promise, true)
            loop.assumeIsolated().scheduleTask(in: HostedMember.leavingLimit) { promise.succeed() }
        }
        proceed()
        return promise.futureResult
    }

    /// Where the member is in the middle of a step.
    private func proceedSoon() { loop.assumeIsolated().execute { [weak self] in self?.proceed() } }

    private func onDrained() {
        hasRoom = true
        read()
        proceed()
    }

    // MARK: What the member reports

    private func onReport(_ report: LastingMember.Report) {
        switch report {
        case .event(let event): onEvent(event)
        case .installed(let view): onInstalled(view)
        case .sends(let payloads): journal?.multicasts(payloads)
        case .ready: proceedSoon()
        case .holdsBack(let isHolding):
            holdsBack = isHolding
            read()
        case .stopped(let reason):
            if reason == .left { isLeaving = false }
            member.onStopped(reason)
        case .abandoned: member.seekAgain(isLeftBehind: false)
        case .timedOut(let stall, let isLeaving): stalls.onTimedOut(stall, isLeaving: isLeaving)
        case .stateOverdue(let receiver):
            let name = member.host.label(of: receiver)
            member.host.settings.notice(
                "the application did not provide its state for \(name) within the state timeout")
        case .stateLost(let replacement):
            counts.stateLosses += 1
            // An application that reads only events would otherwise see an ordinary first view.
            tell(.excluded)
            tell(
                .yielded(GroupMerge(state: replacement, outgoing: outgoing, isStateLost: true)),
                "continues without the group's state: all members that had it were gone before it arrived")
        case .yielded(let state):
            counts.yields += 1
            tell(
                .yielded(GroupMerge(state: state, outgoing: outgoing)),
                log == nil
                    ? "has yielded to another group of the same name, whose state replaces its own"
                    : "takes the state of a forced recovery, which may lack what it has delivered")
        case .lost(let numbers):
            tell(
                lost: numbers,
                "were lost in \(log == nil ? "a merge with another group" : "a forced recovery")")
        case .history(let kept): histories = histories.suffix(255) + [kept]
        case .write(let write): log?.write(write)
        case .rejected(let reason): log?.onRejected(reason)
        case .blocked(let missing):
            log?.onBlocked(missing)
            tell(waits: true)
        case .lacksState: tell(.lacksState, "has requested the state from every member, but none provided it")
        case .received(let letter, let sender): onLetter(letter, from: sender)
        case .arrived(let ticket): post.end(ticket, .success(Payload([])))
        }
    }

    private func onInstalled(_ view: View) {
        let isBack = !member.host.isIn
        counts.views += 1
        if !isBack { counts.departures += UInt64(member.members.count { !view.contains($0) }) }
        if log == nil { journal?.installed(view) }
        member.onInstalled(view)
        post.keepOnly(view.members)
        if isBack, log == nil { tell(waits: false) }
    }

    private func onEvent(_ event: MemberEvent) {
        switch event {
        case .installed(let view):
            if log != nil { journal?.installed(view) }
            tell(.installed(view, as: member.host.me))
            guard let log, process.process?.log?.isRunning == true else { return }
            log.onRunning()
            tell(waits: false)
        case .delivered(let first, let payloads):
            let deliveries = GroupDeliveries(first: first, payloads)
            if let journal { for delivery in deliveries { journal.told(delivery) } }
            counts.delivered += UInt64(payloads.count)
            add(.deliveries(deliveries))
        case .stateWanted(let receiver, let since):
            let question = GroupStateQuestion(from: receiver) { [later] in
                later(.gave($0, to: receiver, since: since))
            } extend: { [later] in
                later(.writesState(for: receiver))
            }
            if log == nil {
                member.host.settings.log("member \(member.host.label(of: receiver)) requests the state")
            }
            tell(.stateWanted(question))
        case .state(let state):
            member.host.settings.log("this process received a state of \(state.count) bytes")
            tell(.state(state))
        case .waits(let waits):
            member.onWaits(waits)
            if waits || log?.waitingReason == nil { tell(waits: waits) }
        }
    }

    private func onLetter(_ letter: Letter, from sender: ProcessID) {
        switch letter.kind {
        case .message: add(.news(.message(letter.payload, from: sender)))
        case .call:
            let call = GroupCall(letter.payload, from: sender, member.host.settings) { [later] answer in
                let reply = Letter(
                    answer == nil ? .refusal : .answer, ticket: letter.ticket, answer ?? Payload([]))
                later(.post(reply, to: sender))
            }
            add(.news(.call(call)))
        case .answer, .refusal: post.onReply(letter, from: sender)
        }
    }

    /// Asks the member from any thread.
    private var later: @Sendable (LastingMember.Request) -> Void {
        { [loop, myself] request in loop.execute { myself?.value?.process.step(.requested(request)) } }
    }

    // MARK: What the application is told

    private func tell(_ event: GroupEvent) {
        journal?.told(event)
        add(.news(.event(event)))
    }

    private func tell(waits: Bool) {
        guard waits != isWaiting else { return }
        isWaiting = waits
        tell(.waits(waits))
    }

    /// As a notice too, for an application that reads events alone.
    private func tell(_ news: GroupNews, _ predicate: String) {
        member.host.settings.notice("this process \(predicate)")
        journal?.says(predicate)
        add(.news(news))
    }

    private func tell(lost numbers: ClosedRange<UInt64>, _ fate: String) {
        counts.lost += UInt64(numbers.count)
        tell(
            .lost(numbers),
            "has detected that its multicasts \(numbers.lowerBound) to \(numbers.upperBound) \(fate)")
    }

    private func add(_ news: QueuedNews) {
        guard !events.add(news, wakingAfterTurnOf: loop), hasRoom else { return }
        hasRoom = false
        read()
    }

    private func read() { member.host.setReadingBulk(hasRoom && !holdsBack) }

    var numbers: GroupNumbers {
        var numbers = counts
        (numbers.members, numbers.isWaiting) = (member.members.count, !member.isGoing)
        (numbers.accepted, numbers.queuedBytes) = outgoing.numbers
        numbers.unreadBytes = events.bytes
        guard let lasting = process.process else { return numbers }
        (numbers.settled, numbers.keptBytes) = (lasting.progress.settled, lasting.progress.bytes)
        numbers.held = lasting.heldCount
        if lasting.log?.isRunning == false {
            (numbers.isWaiting, numbers.waitingReason) = (true, log?.waitingReason)
        }
        (numbers.view, numbers.hasState) = (lasting.view?.number ?? 0, lasting.hasState)
        (numbers.sentStateBytes, numbers.receivedStateBytes) = (
            lasting.stateBytes.sent, lasting.stateBytes.received
        )
        (numbers.stallTime, numbers.stallCause) = (
            lasting.stall?.duration ?? .zero, lasting.stall.map(stalls.cause)
        )
        let lacking = lasting.peersWithoutState
        numbers.lags = lasting.lags.map { other, count in
            .init(
                member: member.host.label(of: other), multicasts: count,
                stallTime: lasting.stallTime(of: other), hasState: !lacking.contains(other))
        }
        return numbers
    }

    func close() -> EventLoopFuture<Void> {
        guard !member.isOver else { return loop.makeSucceededVoidFuture() }
        outgoing.end()
        let numbers = numbers
        if isLeaving, numbers.settled < numbers.accepted {
            tell(
                lost: numbers.settled + 1...numbers.accepted,
                "may be lost, because it could not leave the group gracefully")
        }
        left?.succeed()
        post.keepOnly([])
        events.end()
        myself.value = nil
        process.stop()
        checkHandOver()
        let written = journal?.end() ?? loop.makeSucceededVoidFuture()
        let released = log?.close() ?? loop.makeSucceededVoidFuture()
        return member.close().flatMap { written }.flatMap { released }
    }
}

extension GroupCore: Resident {
    func onRenamed(isLeftBehind: Bool) {
        guard var lasting = process.process else { return }
        if lasting.suspectsNetwork, case let delay = backoff.onExcluded(at: member.host.now), delay > .zero {
            member.host.settings.notice(
                "this process stalled repeatedly, and waits \(delay.wholeSeconds) s before it rejoins")
        }
        lasting.rename(member.host.me)
        process.start(lasting)
        post.keepOnly([])
        holdsBack = false
        read()
        guard isLeftBehind else { return }
        counts.exclusions += 1
        tell(.excluded)
    }

    func join(_ contacts: [ProcessID], _ lineage: Lineage) {
        process.step(.requested(.join(contacts, lineage)))
    }

    func found(_ lineage: Lineage, view: UInt64) {
        counts.foundings += 1
        process.step(.requested(.found(lineage, view: view)))
    }

    func onObserved(_ observation: HostObservation) {
        var observation = observation
        (observation.isQueueFull, observation.hasRead) = (!hasRoom, events.takeWasRead())
        process.step(.requested(.observed(observation)))
        if let lasting = process.process { stalls.check(lasting) }
        checkHandOver()
    }

    func onReplaced() {
        isLeaving = true
        _ = close()
    }

    func onSeedRole(_ role: SeedRole) { if log != nil { process.step(.requested(.log(.role(role)))) } }
    var mayJoin: Bool {
        hasRoom && backoff.earliest <= member.host.now && process.process?.log?.isWriting != true
    }
    func askToLeave() { process.step(.requested(.leave)) }
    func onWaiting() { tell(waits: true) }
    var holding: (kept: KeptState?, isCurrent: Bool) {
        (process.process?.kept, process.process?.hasState == true)
    }
}

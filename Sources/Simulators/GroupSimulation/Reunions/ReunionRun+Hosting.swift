import Automata
import GroupCommunication
import Simulation

// MARK: What the host on sockets does

extension ReunionRun {
    private mutating func ask(_ request: LastingMember.Request, at index: Int) {
        _ = cluster.submit(Hosted.Request(request), to: machines[index])
    }

    mutating func act(_ index: Int) {
        guard var host = hosts[index] else { return }
        hosts[index] = nil
        defer { hosts[index] = host }
        if let request = host.request { ask(request, at: index) }
        host.request = nil
        if finishWrite(at: index) { ask(.log(.written), at: index) }
        if host.nextObservation <= now {
            host.nextObservation = now + HostObservation.interval
            var observation = HostObservation()
            observation.gone = host.reunion.seats.filter { seat in
                seat.address.map { sides[$0] == sides[index] && hosts[$0]?.name != seat.process } ?? false
            }.map(\.process)
            ask(.observed(observation), at: index)
        }
        let member: (hasRoom: Bool, held: Int)? = cluster.inspect(machines[index]) {
            // With a log, it is the sender that holds a multicast until it is delivered.
            let unsettled = Int($0.process.progress.accepted - $0.process.progress.settled)
            return ($0.process.hasRoom, $0.process.log == nil ? $0.process.heldCount : unsettled)
        }
        tally.mostHeld = max(tally.mostHeld, member?.held ?? 0)
        guard isFaulty, host.reunion.own.view != nil else { return }
        if random.chance(100_000) {
            if member?.hasRoom == true {
                ask(.multicast(host.application.next(random.number(in: 1...3))), at: index)
            } else {
                tally.refusals += 1
            }
        }
        let view = cluster.inspect(machines[index]) { $0.process.view } ?? nil
        if random.chance(20_000), let others = view?.members.filter({ $0 != host.name }), !others.isEmpty {
            host.application.ticket += 1
            let letter = Letter(.message, ticket: host.application.ticket, Payload([]))
            let receiver = random.element(others)
            host.application.unanswered.append((letter.ticket, receiver))
            ask(.post(letter, to: receiver), at: index)
        }
    }

    mutating func takeReports() {
        while case let reports = cluster.takeReports(), !reports.isEmpty {
            for (machine, report) in reports { onReport(report.content, of: Int(machine.rawValue) - 1) }
        }
    }

    private mutating func onReport(_ report: LastingMember.Report, of index: Int) {
        switch report {
        case .event(let event): onEvent(event, at: index)
        case .installed(let view):
            tally.views = max(tally.views, Int(view.number))
            let others = view.members.filter { $0 != hosts[index]?.name }
            hosts[index]?.reunion.installed(view)
            hosts[index]?.reunion.seats = others.map {
                Seat($0, at: Int(Hosted.machine(of: $0).rawValue) - 1, name: "")
            }
            hosts[index]?.application.unanswered.removeAll { !view.contains($0.receiver) }
        case .stopped, .abandoned: rename(index)
        case .yielded: counts.yields += 1
        case .lost(let numbers):
            counts.losses += 1
            hosts[index]?.application.lost.append(numbers)
        case .received(let letter, let sender):
            let last = hosts[index]?.application.lastLetters.updateValue(letter.ticket, forKey: sender)
            if last ?? 0 >= letter.ticket {
                fail("message \(letter.ticket) of \(sender) comes twice or late")
            }
        case .arrived(let ticket): hosts[index]?.application.unanswered.removeAll { $0.ticket == ticket }
        case .write(let write): begin(write, at: index)
        case .rejected: fail("the directory of machine \(index + 1) belongs to a second group")
        case .sends, .ready, .holdsBack, .lacksState, .timedOut, .stateOverdue, .stateLost, .history,
            .blocked:
            break
        }
    }

    private mutating func onEvent(_ event: MemberEvent, at index: Int) {
        let now = now
        switch event {
        case .installed(let view): hosts[index]?.application.view = view
        case .delivered(_, let payloads):
            let entries = ListKeeper.entries(payloads)
            let start: Int = hosts[index]?.application.list.count ?? 0
            hosts[index]?.application.list += entries
            checkList(at: index, from: start)
            if !hasState, let lineage = hosts[index]?.reunion.own.lineage {
                delivered[lineage, default: []].formUnion(entries)
            }
        case .stateWanted(let other, let since):
            let state = random.chance(20_000) ? nil : hosts[index]?.application.state
            ask(.gave(state, to: other, since: since), at: index)
        case .state(let state):
            hosts[index]?.application.take(state)
            checkList(at: index, from: 0)
        case .waits(let waits): hosts[index]?.reunion.waits(waits, at: now)
        }
    }

    /// The simulator knows a name as an incarnation: the member goes down, and comes up again with all that
    /// it had.
    private mutating func rename(_ index: Int) {
        guard var member = cluster[machines[index]]?.process, var host = hosts[index] else { return }
        cluster.stop(machines[index])
        host.name = nextName(index)
        member.rename(host.name)
        if neglect == .resending {
            lives += 1
            member = LastingMember(
                LifeID(lives), as: host.name, settings: settings, monitoring: .init(), hasState: hasState)
        }
        host.reunion.seek(as: host.name, at: now)
        (host.application.view, host.application.unanswered) = (nil, [])
        if !hasState { host.application.list = [] }
        (host.request, host.roundEnd, host.nextRound) = (nil, nil, now)
        (members.next[index], hosts[index]) = (member, host)
        cluster.start(machines[index])
    }

    // MARK: Rounds

    private mutating func standing(of index: Int) -> Standing? {
        let state = cluster.inspect(machines[index]) { ($0.process.kept, $0.process.hasState) }
        hosts[index]?.reunion.has(state?.0, isCurrent: state?.1 == true, precedence: 0)
        return hosts[index]?.reunion.own
    }

    private mutating func look(at address: Int, from index: Int) -> Finding<Int>.Result {
        guard address != index else { return .itself }
        guard sides[address] == sides[index], isGentle || !isFaulty || !random.chance(30_000) else {
            return .silent
        }
        guard hosts[address] != nil else { return .nobody }
        guard !cluster.isPaused(machines[address]), let name = hosts[index]?.name else { return .silent }
        let now = now
        hosts[address]?.reunion.wasAsked(by: name, at: index, now)
        return standing(of: address).map { .there($0) } ?? .silent
    }

    mutating func goOnWithRound(_ index: Int) {
        let now = now
        guard let next = hosts[index]?.nextRound, next <= now else { return }
        if hosts[index]?.roundEnd == nil {
            let addresses = hosts[index]?.reunion.addresses(seeds: seeds[index], at: now) ?? []
            let asked = addresses.map { ($0, now + random.span(in: .zero ... .milliseconds(40))) }
            hosts[index]?.asked = asked
            hosts[index]?.findings = []
            hosts[index]?.roundEnd = now + .milliseconds(50)
        }
        for (address, time) in hosts[index]?.asked ?? [] where time <= now {
            let result = look(at: address, from: index)
            hosts[index]?.findings.append(Finding(address, result))
            hosts[index]?.asked.removeAll { $0.address == address }
            // The others' answers are a second old when the round gives up on this one.
            if result == .silent { hosts[index]?.roundEnd = now + .seconds(1) }
        }
        if let end = hosts[index]?.roundEnd, end <= now { endRound(index) }
    }

    private mutating func endRound(_ index: Int) {
        let now = now
        guard let own = standing(of: index), let findings = hosts[index]?.findings,
            let step = hosts[index]?.reunion.consider(
                findings, seeds: seeds[index].map { [$0] }, at: now, today: now.nanoseconds)
        else { return }
        switch step {
        case .stay: break
        case .join where neglect == .looking && own.stage == .going: break
        case .found where neglect == .refounding && own.view != nil: break
        case .found where neglect == .foundingWithoutFirst && own.view == nil && own.listing != .first: break
        case .join(let contacts, let lineage): begin(.join(contacts, lineage), contacts, lineage, at: index)
        case .found(let lineage, let view):
            if own.kept != nil { counts.refoundings += 1 }
            if isGentle, own.kept == nil, hosts.contains(where: { $0?.reunion.own.kept != nil }) {
                fail("a group is founded with nothing, beside a process that has the state")
            }
            begin(.found(lineage, view: view), [], lineage, at: index)
        case .withdraw: rename(index)
        case .giveUp: fail("a process without a name has a namesake")
        }
        let pause = hosts[index].map { random.span(in: $0.reunion.pause) } ?? .zero
        hosts[index]?.roundEnd = nil
        hosts[index]?.nextRound = now + pause
    }

    private mutating func begin(
        _ request: LastingMember.Request, _ contacts: [ProcessID], _ lineage: Lineage, at index: Int
    ) {
        rename(index)
        let now = now
        guard let name = hosts[index]?.name else { return }
        hosts[index]?.reunion.joins(contacts, lineage, as: name, at: now)
        hosts[index]?.request = request
    }
}

import Automata
import Coordination
import Member
import Paxos
import Replica
import Simulation

/// Three voters and their learners, whose disks and stores are replaced under network partitions and restarts.
///
/// Unlike in the main run, the old and the new disks of a voter can run at the same time, and a new disk's clock can be
/// behind. Some runs have a quota, and in some the learners' stores diverge.
final class ReplacementScenario {
    static let electionTimeout: TimeSpan = .milliseconds(250)
    static let key: [UInt8] = [1]
    static let put: Command = KeyValueCommand.put(PutOperation(key: key, value: [])).command
    static let deletion: Command = KeyValueCommand.delete(DeleteOperation(range: KeyRange(key: key))).command

    let scheduler: ScenarioScheduler
    let checker: ReplacementChecker
    let first: Configuration
    let longestFsyncMilliseconds: UInt64
    private(set) var memberSettings: MemberCore.Settings
    /// The only voter that gets new disks, so that a quorum always keeps its own.
    let replaced: ProcessID
    private let hasDivergence: Bool
    private var silencesNewDisks: Bool = false
    /// The peers of the replaced voter consider their connection to it incomplete, so none of them restores its vote.
    private var isReplacedDisconnected: Bool = false
    private var isWriting: Bool = true
    var areFaultsOver: Bool = false

    var members: [ScenarioMember] { checker.members }

    init(_ scheduler: ScenarioScheduler) {
        self.scheduler = scheduler
        hasDivergence = scheduler.random.chance(250_000)
        let ids: [ProcessID] = (1...(hasDivergence ? 5 : 4)).map { ProcessID($0) }
        let voters: [ProcessID] = Array(ids.prefix(3))
        first = Configuration(
            voters: voters, learners: Array(ids.dropFirst(3)),
            disks: voters.map { Configuration.MemberDisk($0, DiskID($0.rawValue)) })
        checker = ReplacementChecker(first, scheduler)
        replaced = scheduler.random.element(voters)
        longestFsyncMilliseconds = scheduler.random.element([2, 10, 60])
        memberSettings = MemberCore.Settings(electionTimeout: Self.electionTimeout, firstNumber: 1)
        memberSettings.limits.quotaBytes = scheduler.random.chance(250_000) ? 100 : 0
        memberSettings.disarmsNoSpace = true
        for id: ProcessID in ids { addDisk(for: id) }
        silencesNewDisks = scheduler.random.chance(400_000)
    }

    func run() throws {
        scheduler.lossPPM = scheduler.random.element([0, 0, 50_000])
        scheduler.delay.spikesPPM = scheduler.random.element([0, 50_000])
        scheduler.delay.spike = .milliseconds(200)
        for member: ScenarioMember in members { try member.start() }
        useCluster()
        for _ in 0..<14 {
            try scheduler.run(for: scheduler.span(upTo: 600))
            try strike()
        }
        try recover()
        try forceNewCluster()
        // Members that propose entries on their own would soon have as many as were lost.
        guard !hasDivergence, memberSettings.limits.quotaBytes == 0, scheduler.random.chance(300_000) else {
            return
        }
        try restoreOutdatedDisks()
    }

    // MARK: Members and network

    @discardableResult
    private func addDisk(for id: ProcessID) -> ScenarioMember {
        var settings = Replica.Settings(process: id)
        settings.disk = DiskID(UInt64(members.count + 1))
        // The floor comes from a clock, which may be behind that of the earlier disk.
        settings.incarnationFloor = scheduler.random.next() >> 16
        (settings.electionTimeout, settings.heartbeatInterval) = (Self.electionTimeout, .milliseconds(60))
        checker.members.append(ScenarioMember(settings, in: self))
        return members[members.count - 1]
    }

    var versions: [MemberVersions] {
        (first.voters + first.learners).map {
            MemberVersions($0, CommandVersions())
        }
    }

    /// This includes stopped peers, because a connection to a silent peer can stay open for a long time.
    func connectedPeers(of id: ProcessID) -> [ProcessID] {
        (first.voters + first.learners).filter { $0 != id && !(isReplacedDisconnected && $0 == replaced) }
    }

    /// Every process with the receiver's ID gets the message.
    func send(_ message: PeerMessage, from sender: ScenarioMember, to id: ProcessID) {
        for receiver: ScenarioMember in members
        where receiver.id == id && receiver.side == sender.side && receiver.core != nil {
            scheduler.transmit { [self] in
                guard receiver.core != nil else { return }
                scheduler.note("\(receiver) receives from \(sender): \(message)")
                checker.onReceiving(message, from: sender, at: receiver)
                try receiver.tell(.received(message, from: sender.id))
            }
        }
    }

    /// With a quota, the one key that clients write exceeds it.
    func bytesInUse(of store: MemoryStore) throws -> Int {
        guard memberSettings.limits.quotaBytes > 0 else { return 0 }
        return try store.read {
            try KeyValueReader($0).range(RangeQuery(range: KeyRange(key: Self.key))).count > 0
        }
            ? 2 * memberSettings.limits.quotaBytes : 0
    }

    // MARK: Clients

    func ask(_ request: ServiceRequest, at member: ScenarioMember) throws {
        try member.tell(.requested(request, by: checker.nextClient()))
    }

    func write(_ command: Command, at member: ScenarioMember) throws {
        try ask(.command(EntryPayload.encode(command)), at: member)
    }

    private func useCluster() {
        scheduler.after(scheduler.span(upTo: 120)) { [self] in
            guard !areFaultsOver else { return }
            let member: ScenarioMember = scheduler.random.element(members)
            if isWriting, scheduler.random.coin() {
                try write(scheduler.random.coin() ? Self.put : Self.deletion, at: member)
            } else {
                try ask(.linearizableRead, at: member)
            }
            useCluster()
        }
    }

    // MARK: Faults

    private func strike() throws {
        let disks: [ScenarioMember] = members.filter { $0.id == replaced }
        switch scheduler.random.index(hasDivergence ? 14 : 10) {
        case 0, 1, 2:
            let isolatedPPM: UInt64 = scheduler.random.element([0, 250_000, 400_000])
            for member: ScenarioMember in members {
                member.side = scheduler.random.chance(isolatedPPM) ? 1 : 0
            }
            scheduler.note("the sides of the network are \(members.map(\.side))")
        case 3, 4:
            guard disks.count < 3 else { return restart(scheduler.random.element(disks), within: 2_000) }
            // The earlier disks go on in a duplicate process, or come back later.
            for disk: ScenarioMember in disks where scheduler.random.coin() { restart(disk, within: 3_000) }
            let new: ScenarioMember = addDisk(for: replaced)
            try new.start()
            if silencesNewDisks, scheduler.random.coin() { try silenceBeforeReplacement(disks + [new]) }
        case 5, 6: restart(scheduler.random.element(disks), within: 3_000)
        case 7: isWriting.toggle()
        case 8: break
        case 10, 11:
            for learner: ScenarioMember in members
            where first.isLearner(learner.id) && scheduler.random.chance(700_000) {
                learner.hasWrongDigests = true
            }
            try write(ComparisonCommand.compare.command, at: scheduler.random.element(members))
        case 12:
            for member: ScenarioMember in members where first.isVoter(member.id) {
                restart(member, within: 100)
            }
        default: restart(scheduler.random.element(members), within: 800)
        }
    }

    /// Delays the replacement until the new disk has gone silent. In an idle cluster that disk is still up to date.
    private func silenceBeforeReplacement(_ disks: [ScenarioMember]) throws {
        isWriting = false
        try setReplacedDisconnected(true)
        for disk: ScenarioMember in disks.dropLast() { disk.stop() }
        try scheduler.run(for: scheduler.span(upTo: 600))
        disks.last?.stop()
        try scheduler.run(for: scheduler.span(upTo: 1_500))
        try setReplacedDisconnected(false)
        try scheduler.run(for: scheduler.span(upTo: 400))
        for disk: ScenarioMember in disks { disk.after(scheduler.span(upTo: 1_000), disk.start) }
    }

    private func restart(_ member: ScenarioMember, within milliseconds: UInt64) {
        guard member.core != nil else { return }
        member.stop()
        member.after(scheduler.span(upTo: milliseconds), member.start)
    }

    private func setReplacedDisconnected(_ isDisconnected: Bool) throws {
        isReplacedDisconnected = isDisconnected
        for member: ScenarioMember in members { try member.tell(.reached(connectedPeers(of: member.id))) }
    }

    /// An outvoted member asks one peer after another for a checkpoint. A peer that is exiting may still send one.
    func replaceStore(of member: ScenarioMember) {
        member.after(scheduler.span(upTo: 100)) { [self] in
            let peer: ScenarioMember = scheduler.random.element(members)
            let copy: MemoryStore = peer.store.copy()
            let objection: String? = try copy.read {
                try StoreReplacement.objection(
                    toCheckpointAt: Slot(try AppliedState.slot(in: $0)), from: peer.id, in: $0,
                    outvotedAt: member.outvotedAt ?? .zero)
            }
            guard peer !== member, peer.side == member.side, objection == nil else {
                return replaceStore(of: member)
            }
            try checker.onReplacingStore(of: member, from: peer)
            try copy.write { try StoreLineage.recordCopy(from: peer.id.rawValue, in: $0) }
            (member.initialStore, member.hasWrongDigests, member.outvotedAt) = (
                copy, peer.hasWrongDigests, nil
            )
            try member.start()
        }
    }
}

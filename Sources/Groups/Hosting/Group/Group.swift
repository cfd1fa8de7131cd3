import Automata
import GroupCommunication
import Multicast
import NIOCore
import NIOPosix
import Synchronization

/// A member of a group of processes that multicast to each other, over sockets.
///
/// ```swift
/// let group = try await Group.join("auction", at: "0.0.0.0:7001", seeds: ["10.0.0.2:7001"], order: .agreed)
/// try await group.multicast(Payload("bid 5"))
/// for await event in group.events {
///     if case .delivered(_, let bid) = event { print(bid) }
/// }
/// ```
///
/// Members come, leave and crash; all see the same sequence of views, and those that go from one to the next
/// together have delivered the same in between (virtual synchrony; see `GroupMember`). Where a network is cut
/// in two the side with a majority goes on; the members on the other wait, are told that they were excluded
/// once they hear of the others, and join again. Where most members have crashed and come back, a survivor
/// founds the group again with its state. Two groups of one name that find each other become one.
///
/// The process is a member for as long as the application holds the group, its `events` or its `news`.
public final class Group: Sendable {
    public typealias Order = MulticastOrder

    public let events: GroupEvents
    /// The events and all else that a member hears. Read this or `events`.
    public var news: GroupNewsFeed { GroupNewsFeed(events: events) }
    private let outgoing: MulticastQueue
    private let settings: HostSettings
    private let core: NIOLoopBound<GroupCore>
    private let loop: any EventLoop
    private let tickets = Atomic<UInt64>(0)

    private init(_ core: GroupCore) {
        (loop, outgoing, settings) = (core.loop, core.outgoing, core.member.host.settings)
        let bound = NIOLoopBound(core, eventLoop: core.loop)
        self.core = bound
        events = GroupEvents(
            queue: core.events, tenancy: Tenancy { [loop] in loop.execute { _ = bound.value.close() } })
    }

    /// Returns once this process is a member. Where the group has a state, which its members make of what is delivered, who joins
    /// is given it: all members say so alike. Throws `HostError`, and what listening throws; `HostError.hasStopped` where the task
    /// is cancelled meanwhile.
    public static func join(
        _ group: String, as name: String = "", at address: HostAddress, seeds: [HostAddress] = [],
        order: Order = .fifo, hasState: Bool = false, journal: String? = nil
    ) async throws -> Group {
        var settings = HostSettings(cluster: group, listening: address)
        (settings.name, settings.journal) = (name, journal)
        return try await join(settings, seeds: seeds, member: .init(order: order), hasState: hasState)
    }

    /// The same with everything that can be chosen.
    ///
    /// With `HostSettings.stateDirectory`, it returns without waiting for a quorum. The first view then follows the state
    /// and the multicasts that the directory holds.
    public static func join(
        _ settings: HostSettings, seeds: [HostAddress], member: GroupMember.Settings = .init(),
        monitoring: MonitoredGroupMember.Monitoring = .init(), hasState: Bool = false,
        on group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton
    ) async throws -> Group {
        let loop = group.next()
        let stored = try await openDirectory(settings, seeds: seeds, hasState: hasState, on: loop)
        let made = try await loop.submit {
            Group(try GroupCore(settings, member, monitoring, hasState: hasState, stored: stored, on: loop))
        }.get()
        do {
            try await withTaskCancellationHandler {
                try await made.on { $0.member.join(through: seeds) }
            } onCancel: {
                loop.execute { made.core.value.member.giveUpJoining() }
            }
        } catch {
            await made.close()
            throw error
        }
        return made
    }

    private static func openDirectory(
        _ settings: HostSettings, seeds: [HostAddress], hasState: Bool, on loop: any EventLoop
    ) async throws -> (file: LogFile, log: StoredLog)? {
        guard let path = settings.stateDirectory else {
            try settings.checkHasNoDirectorySettings()
            return nil
        }
        guard hasState else {
            throw GroupError(.invalidSettings, "a state directory needs a group that has a state")
        }
        guard settings.snapshots == nil, settings.creationRule == .majority, settings.mergeRule == .older,
            settings.precedence == 0
        else {
            throw GroupError(
                .invalidSettings,
                "a group with a state directory has no snapshot schedule, creation rule, merge rule or precedence"
            )
        }
        _ = try settings.memberCount(seeds: seeds)
        return try await NIOThreadPool.singleton.runIfActive(eventLoop: loop) {
            try LogFile.open(in: path, group: settings.cluster)
        }.get()
    }

    private func on<Answer: Sendable>(
        _ body: @escaping @Sendable (GroupCore) -> EventLoopFuture<Answer>
    ) async throws -> Answer {
        let core = core
        return try await loop.flatSubmit { body(core.value) }.get()
    }

    /// Where other processes reach this one: a seed for them.
    public var address: HostAddress { get async throws { try await ask { $0.member.host.address } } }

    /// Of this process in the views to come.
    public var process: ProcessID { get async throws { try await ask { $0.member.host.me } } }

    /// What a member calls itself; nil for one that is gone and forgotten.
    public func name(of process: ProcessID) async -> String? { await profile(of: process)?.name }

    /// A member's description; nil for one that is gone and forgotten.
    public func profile(of process: ProcessID) async -> MemberProfile? {
        try? await on { $0.member.findEntry(of: process).map(MemberProfile.init) }
    }

    /// The same of the members of a view, in its order.
    public func profiles(of view: View) async -> [MemberProfile] {
        var profiles: [MemberProfile] = []
        for member in view.members { if let profile = await profile(of: member) { profiles.append(profile) } }
        return profiles
    }

    public var numbers: GroupNumbers { get async throws { try await ask(\.numbers) } }

    private func ask<Answer: Sendable>(_ body: @escaping @Sendable (GroupCore) -> Answer) async throws
        -> Answer
    {
        let core = core
        return try await loop.submit { body(core.value) }.get()
    }

    /// Sends it to all members, this one among them. Returns when there is room for more, of which there is none while as much
    /// is under way as may be, or the view changes for long. Throws `HostError`: `.hasStopped` after `leave` and `close`,
    /// `.tooLarge` for more than `HostSettings.payloadLimit`.
    ///
    /// As long as this process lives the group delivers it once, behind those before it, or `GroupNews.lost`
    /// names it.
    public func multicast(_ payload: Payload) async throws {
        if try !outgoing.add(payload).hasRoom { await outgoing.room() }
    }

    /// As `multicast`, and returns its number: all multicasts of this process count, from 1.
    public func submit(_ payload: Payload) async throws -> UInt64 {
        let (number, hasRoom) = try outgoing.add(payload)
        if !hasRoom { await outgoing.room() }
        return number
    }

    /// As `multicast`, for a caller that limits what it has outstanding.
    func enqueue(_ payload: Payload) throws { _ = try outgoing.add(payload) }

    /// Sends it to one member, which hears it once as `GroupNews.message`, behind what was sent to it before
    /// and in no order with multicasts. Returns when it has arrived there. Throws `GroupError`, and
    /// `HostError` as `multicast` does.
    public func send(_ payload: Payload, to member: ProcessID, within limit: Duration = .seconds(30))
        async throws
    {
        _ = try await post(.message, payload, to: member, within: limit)
    }

    /// The same for `GroupNews.call`, and returns what the member answers. The task that reads this member's
    /// news must not wait for it where the other may call this one.
    public func call(
        _ member: ProcessID, with payload: Payload, within limit: Duration = .seconds(30)
    ) async throws -> Payload {
        try await post(.call, payload, to: member, within: limit)
    }

    private func post(
        _ kind: Letter.Kind, _ payload: Payload, to member: ProcessID, within limit: Duration
    ) async throws -> Payload {
        try settings.check(payload)
        let letter = Letter(kind, ticket: tickets.add(1, ordering: .relaxed).newValue, payload)
        let core = core
        let reply = loop.flatSubmit { core.value.post.post(letter, to: member, within: limit) }
        return try await withTaskCancellationHandler {
            try await reply.get()
        } onCancel: { [loop] in
            loop.execute { core.value.post.end(letter.ticket, .failure(CancellationError())) }
        }
    }

    /// Ends the wait for members that do not answer: the survivor with the latest state founds the group
    /// again, and the others join it. Returns when this process is in a group that goes on, at once where it
    /// is; throws `HostError.notTakenIn` after half a minute.
    ///
    /// Call it only if the others are gone. If they are only cut off there are two groups then, of which one
    /// yields later.
    ///
    /// With state directories, more than half of the seeds must be running. The group continues with the longest log among
    /// them, and loses what only the absent members have. Throws `GroupError` after half a minute.
    public func goOn() async throws { try await on { $0.goOn() } }

    /// With `HostSettings.awaitsLoading`: the application has read the last state.
    package func confirmState() { loop.execute { [core] in core.value.confirmState() } }

    /// With `HostSettings.awaitsLoading`: identifies the application's state at a recent view.
    package func history(at view: View) async -> KeptState? {
        try? await ask { $0.histories.last { $0.view == view.number } }
    }

    /// Leaves the group in order: what this process has multicast is delivered. Where that takes more than ten seconds, as when
    /// most others are away, it ends as by `close`.
    ///
    /// Before that, it waits until all members have the state, so keep reading events and answering
    /// `.stateWanted`. It stops waiting when it has sent no new part of a state for `Monitoring.stateTimeout`.
    public func leave() async {
        try? await on { $0.finishTransfers() }
        try? await on { $0.leave() }
        await close()
    }

    /// The application has ended, so `leave` waits only for the state transfers that have begun.
    package func applicationEnded() { loop.execute { [core] in core.value.hasApplication = false } }

    /// Ends at once, as a crash would: the others notice that this process is gone.
    public func close() async {
        guard events.tenancy.end() else { return }
        try? await on { $0.close() }
    }
}

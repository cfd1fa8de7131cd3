import Automata
import Coordination
import Glibc
import Member
import NIOCore
import NIOPosix
import PeerLinks
import Replica
import Synchronization

/// All of this process's connections with the other members: a `PeerLink` to each for what it says, and the
/// listening side for what they say.
///
/// The command gives two closures that encrypt these connections, so `Runtime` and its tests need no TLS
/// library. Entries stay off the clients' event loop too: there, large ranges at the leader double the p99 of
/// a put at a follower.
final class PeerNetwork: @unchecked Sendable {
    let clusterID: UInt64
    let own: ProcessID
    let formation: OwnFormation
    let keys: DialbackKeys
    let host: Mailbox<HostInput>
    let instruments: Instruments
    let report: Reporter
    let frameLimit: Int
    let times: LinkTimes
    let encryption: PeerEncryption?
    private let commands: CommandVersions
    let checkpoints: CheckpointImporter
    /// Answers requests for a checkpoint. It is set before `listen`.
    var exporter: CheckpointExporter?
    /// Answers join requests. It is set before `listen`.
    var admission: MemberAdmission?
    /// It is set before `listen`. Without one, every greeting is believed.
    var authenticator: PeerAuthenticator?
    /// It is set before `listen`.
    var lifecycle: LifecycleHost?
    /// Finds members that have moved. It is set before `listen`.
    var locator: PeerLocator?
    /// See `ServerOptions.datacenterHash`. It is set before `listen`.
    var datacenterHash: UInt64 = 0
    /// Makes the server start over and join the member at a URL. It is set before `listen`, and only for a server
    /// that began without data and expects a bootstrap.
    var restartToJoin: ((PeerURL) throws -> Void)?
    /// This server's name. It is set before `listen`.
    var ownName: String = ""
    /// Tells this process from another one with the same member ID.
    let processNonce: UInt64 = .random(in: 1 ... .max)
    let adminRelay: AdminRelay = AdminRelay()
    /// One for all connections, as one that was accepted may take the place of one that is dialled.
    let loop: any EventLoop
    let callBacks: CallBackDesk
    private let questions = FormationQuestions()
    private let hints: AddressHints
    /// Why members have asked to be called back, as the log has it. Belongs to the event loop.
    private var toldCallBacks: [ProcessID: String] = [:]
    private var listeners: [any Channel] = []

    private struct Members {
        /// In ascending order of ids.
        var links: [PeerLink] = []
        var known: [ProcessID] = []
        /// Of all others.
        var urls: [PeerURL] = []
        var entries: [Identity.Member] = []
    }
    private let members = Mutex(Members())
    private let ownRoster = Mutex(Roster())
    private let inbound = Mutex([ObjectIdentifier: any Channel]())
    /// What members have said that they run.
    private let releases = Mutex([ProcessID: Release]())
    private let complaints = Mutex((next: Instant.zero, suppressed: 0))

    init(
        clusterID: UInt64, own: ProcessID, formation: OwnFormation, loop: any EventLoop,
        frameLimit: Int, times: LinkTimes, encryption: PeerEncryption?, host: Mailbox<HostInput>,
        checkpoints: CheckpointImporter, instruments: Instruments, commands: CommandVersions = .init(),
        hints: AddressHints = .init(), keys: DialbackKeys = DialbackKeys(), report: Reporter
    ) {
        self.commands = commands
        self.clusterID = clusterID
        self.own = own
        self.formation = formation
        self.keys = keys
        self.loop = loop
        self.hints = hints
        callBacks = CallBackDesk(on: loop, patience: TimeAmount(times.connecting))
        self.frameLimit = frameLimit
        self.times = times
        self.encryption = encryption
        self.host = host
        self.checkpoints = checkpoints
        self.instruments = instruments
        self.report = report
    }

    // MARK: members

    /// Makes and ends links so that there is one to every other member. What the links greet with is how the
    /// cluster was formed, so before that is known there are none. Any thread.
    func use(members all: [Identity.Member]) {
        locator?.use(all)
        let (ended, added) = members.withLock { members in
            members.entries = all
            let ended = members.links.filter { link in !all.contains { $0.id == link.peer } }
            var added: [PeerLink] = []
            members.links.removeAll { link in ended.contains { $0 === link } }
            for member in all where member.id != own {
                let urls: [PeerURL] = self.urls(of: member)
                if let link = members.links.first(where: { $0.peer == member.id }) {
                    link.use(urls: urls)
                } else {
                    added.append(
                        PeerLink(
                            peer: member.id, urls: urls,
                            greeting: PeerGreeting(
                                purpose: .messages, clusterID: clusterID, sender: own, receiver: member.id,
                                formation: formation.known?.nonce ?? 0, key: keys.own(for: member.id)),
                            in: self))
                }
            }
            members.links += added
            members.links.sort { $0.peer < $1.peer }
            members.known = all.map(\.id).sorted()
            members.urls = all.filter { $0.id != own }.flatMap(hints.urls)
            return (ended, added)
        }
        for link in ended { link.close() }
        for link in added { link.start() }
        if !ended.isEmpty { host.send(.linksChanged) }
    }

    /// Gives the links what the locator has found since. Any thread.
    func refreshAddresses() {
        members.withLock { members in
            for member: Identity.Member in members.entries {
                members.links.first { $0.peer == member.id }?.use(urls: urls(of: member))
            }
        }
    }

    private func urls(of member: Identity.Member) -> [PeerURL] {
        let known: [PeerURL] = hints.urls(of: member)
        return locator?.urls(of: member.id, known: known) ?? known
    }

    /// Every address at which this process would dial a member.
    func dialbackURLs(of member: ProcessID) -> [PeerURL] {
        members.withLock { members in
            guard let entry: Identity.Member = members.entries.first(where: { $0.id == member }) else {
                return []
            }
            // The locator has none while it checks whether this process is a duplicate.
            let found: [PeerURL] = urls(of: entry)
            return found.isEmpty ? hints.urls(of: entry) : found
        }
    }

    /// The hosts in the member list, this member's included.
    var memberHosts: [String] {
        PeerURL.valid(in: members.withLock { $0.entries.flatMap(\.peerURLs) }).map(\.host)
    }

    /// Accepts handshakes from this member alone, for a process that has no member list yet.
    func admitWithoutConnecting(_ member: ProcessID) { members.withLock { $0.known = [member] } }

    func link(to member: ProcessID) -> PeerLink? {
        members.withLock { $0.links.first { $0.peer == member } }
    }

    /// What whoever asks is told of the members. Any thread.
    var roster: Roster {
        get { ownRoster.withLock { $0 } }
        set { ownRoster.withLock { $0 = newValue } }
    }

    var links: [PeerLink] { members.withLock { $0.links } }

    /// What the greeting of a compatible peer is answered.
    func judge(_ greeting: PeerGreeting) -> PeerGreetingAnswer {
        let formed = formation.known
        let known: [ProcessID] = members.withLock { $0.known }
        var answer = PeerGreetingAnswer(verdict: .welcome, clusterID: clusterID, member: own)
        answer.formation = formed?.nonce ?? 0
        if greeting.purpose == .inquiry {
            judge(inquiry: greeting, &answer)
        } else if greeting.clusterID != clusterID {
            answer.verdict = .otherCluster
        } else if greeting.receiver != own {
            answer.verdict = .otherMember
        } else if !Formation.admits(peerOf: greeting.formation, to: formed) {
            answer.verdict = formed == nil ? .notFormed : .otherFormation
        } else if !known.contains(greeting.sender) {
            // The listener opens just before the replica thread reports the first member list.
            answer.verdict = known.isEmpty ? .notFormed : .strangeSender
        }
        // An inquiry about the formation gets only its news.
        if answer.verdict == .welcome, greeting.disk == nil {
            (answer.commands, answer.disk) = (commands, formation.disk)
        }
        return answer
    }

    /// Who asks only to which cluster this process belongs is always told; what is said about the formation is
    /// meant for a process of the same cluster that knows whom it asks.
    private func judge(inquiry greeting: PeerGreeting, _ answer: inout PeerGreetingAnswer) {
        guard let asking = greeting.disk else { return }
        if greeting.clusterID != clusterID {
            answer.verdict = .otherCluster
        } else if greeting.receiver != own {
            answer.verdict = .otherMember
        } else if datacenterHash != 0, greeting.formation != 0, greeting.formation != datacenterHash {
            answer.verdict = .otherDatacenter
        } else {
            answer.news = formation.answer(to: asking)
        }
    }

    /// Asks another process how the cluster was formed. What it says comes to the host; silence does not.
    func ask(_ member: Identity.Member) {
        guard let disk = formation.disk else { return }
        let greeting = PeerGreeting(
            purpose: .inquiry, clusterID: clusterID, sender: own, receiver: member.id,
            formation: datacenterHash, disk: disk)
        loop.execute { self.questions.ask(greeting, at: self.hints.urls(of: member), in: self) }
    }

    /// Asks one of the others, whoever it is, who the members are. What it says comes to the host; silence does not.
    func askForRoster() {
        guard let url = members.withLock({ $0.urls.randomElement() }) else { return }
        PeerInquiry.roster(
            asking: url, by: encryption, on: loop, within: TimeAmount(times.greeting)
        ).whenSuccess { [host] in _ = host.offer(.roster($0)) }
    }

    /// Says that a connection was refused or ended; at most once a second, as anybody can connect.
    func complain(_ line: LogLine) {
        let now = MonotonicClock.now()
        let suppressed = complaints.withLock { complaints -> Int? in
            guard complaints.next <= now else {
                complaints.suppressed += 1
                return nil
            }
            complaints.next = now + .seconds(1)
            defer { complaints.suppressed = 0 }
            return complaints.suppressed
        }
        guard let suppressed else { return }
        report(
            .warning,
            suppressed == 0 ? line : line + " (\(suppressed, as: "suppressed") similar messages suppressed)")
    }

    /// Nil until the member has connected.
    func release(of member: ProcessID) -> Release? { releases.withLock { $0[member] } }

    /// An operator reads in the log how far an upgrade has come.
    func note(_ release: Release, of member: ProcessID) {
        guard releases.withLock({ $0.updateValue(release, forKey: member) }) != release, release != .current
        else { return }
        report(
            .info,
            "\(member: member, as: "remote-member-id") runs synod \(release.description, as: "remote-release"), "
                + "this member runs \(Release.current)")
    }

    // MARK: listening

    /// Throws `ServerError.cannotListen`.
    func listen(
        on urls: [PeerURL], limit: PeerConnectionLimit? = nil, sharing: PeerPortSharing? = nil,
        reusesPort: Bool = false
    ) throws {
        let admission = PeerAdmission(limit)
        for url in urls {
            do {
                let channel = try ServerBootstrap(group: loop)
                    .serverChannelOption(ChannelOptions.backlog, value: sharing == nil ? 128 : 4096)
                    .serverChannelOption(ChannelOptions.socketOption(.so_reuseaddr), value: 1)
                    .serverChannelOption(
                        .socketOption(.init(rawValue: SO_REUSEPORT)), value: reusesPort ? 1 : 0
                    )
                    .childChannelOption(ChannelOptions.tcpOption(.tcp_nodelay), value: 1)
                    .childChannelOption(ChannelOptions.socketOption(.so_keepalive), value: 1)
                    .childChannelOption(.tcpUserTimeout, value: times.unacknowledgedMilliseconds)
                    .childChannelOption(ChannelOptions.maxMessagesPerRead, value: 4)
                    .childChannelOption(ChannelOptions.recvAllocator, value: Self.receiveBuffers)
                    .childChannelInitializer { [encryption] channel in
                        channel.eventLoop.makeCompletedFuture {
                            try admission.admit(channel) {
                                try channel.pipeline.syncOperations.addHandler(PeerInboundHandler(self))
                                try url.prepare(accepted: channel, by: encryption)
                                try sharing?.add(to: channel)
                            }
                        }
                    }
                    .bind(host: url.host, port: url.port).wait()
                listeners.append(channel)
            } catch {
                throw ServerError(.cannotListen, "cannot listen for peers on \(url): \(reason(of: error))")
            }
        }
    }

    private static var receiveBuffers: AdaptiveRecvByteBufferAllocator {
        AdaptiveRecvByteBufferAllocator(minimum: 2048, initial: 16384, maximum: 1 << 18)
    }

    /// For connections that last.
    var bootstrap: ClientBootstrap {
        ClientBootstrap(group: loop)
            .channelOption(ChannelOptions.socketOption(.so_reuseaddr), value: 1)
            .channelOption(ChannelOptions.tcpOption(.tcp_nodelay), value: 1)
            .channelOption(ChannelOptions.socketOption(.so_keepalive), value: 1)
            .channelOption(.tcpUserTimeout, value: times.unacknowledgedMilliseconds)
            .connectTimeout(TimeAmount(times.connecting))
    }

    /// Dials a member that has asked for it, and listens on that connection; see `CallBackDesk`. Where it fails the member
    /// asks again. On the event loop.
    func callBack(_ member: ProcessID, at url: PeerURL, because reason: String) {
        if !reason.isEmpty, toldCallBacks.updateValue(reason, forKey: member) != reason {
            report(
                .warning,
                """
                \(member: member, as: "remote-member-id") cannot reach this member at \
                \(reason, as: "error"); using a reverse connection instead. Check this member's peer URLs \
                and the network
                """)
        }
        let greeting = PeerGreeting(
            purpose: .callBack, clusterID: clusterID, sender: own, receiver: member,
            key: keys.own(for: member))
        _ = PeerRoute.dialling(url).connect(
            bootstrap.channelOption(ChannelOptions.recvAllocator, value: Self.receiveBuffers),
            for: PeerInboundHandler(self, callingBack: greeting), by: encryption)
    }

    var addresses: [SocketAddress] { listeners.compactMap(\.localAddress) }

    func onOpened(_ channel: any Channel) {
        inbound.withLock { $0[ObjectIdentifier(channel)] = channel }
    }

    func onClosed(_ channel: any Channel) {
        inbound.withLock { _ = $0.removeValue(forKey: ObjectIdentifier(channel)) }
    }

    /// Ends every connection. Blocks until the ports are free.
    func close() {
        for listener in listeners { try? listener.close().wait() }
        listeners = []
        use(members: [])
        // At once, as each may wait for the other side's leave.
        let closing = inbound.withLock { $0.values.map { $0.close() } }
        for closed in closing { try? closed.wait() }
    }
}

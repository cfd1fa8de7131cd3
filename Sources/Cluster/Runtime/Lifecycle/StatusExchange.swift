import Automata
import Coordination
import Lifecycle
import Member
import NIOCore
import Synchronization

/// Exchanges a `ServerStatus` with the servers that may belong to another cluster. Members that are connected to each other
/// exchange none.
///
/// A status can stop a cluster, so it must be authentic. An answer is if it comes from an address of a member or of `--join`. A question
/// is if its sender would be admitted to the peer port; see `PeerAuthenticator`.
final class StatusExchange: @unchecked Sendable {
    private static let interval: TimeAmount = .milliseconds(500)
    private static let roundsPerFormerMember: Int = 4
    /// A server that is found in this way is contacted within `Lifecycle.leaderPatience` of its start.
    private static let roundsPerListedAddress: Int = 8

    private struct Shared {
        var timer: RepeatedTask?
        var isStopped: Bool = false
        var announcements: [EventLoopFuture<Void>] = []
    }

    private let shared = Mutex(Shared())
    private let initialURLs: [String]
    // These belong to the peers' event loop.
    private let list: JoinList
    private var rounds: Int = 0
    private var pending: Set<String> = []

    init(_ options: ServerOptions) {
        initialURLs = PeerURL.valid(in: options.initialCluster.flatMap(\.peerURLs)).map(\.description)
        list = JoinList(
            PeerURL.valid(in: options.join?.urls ?? []),
            prefersIPv6: PeerURL.valid(in: options.listenPeerURLs).allSatisfy { $0.host.contains(":") })
    }

    // MARK: Any thread

    func start(in network: PeerNetwork) {
        shared.withLock { (shared: inout Shared) in
            guard !shared.isStopped else { return }
            shared.timer = network.loop.scheduleRepeatedTask(initialDelay: .zero, delay: Self.interval) { _ in
                self.round(in: network)
            }
        }
    }

    /// Blocks until the other members have had the announcement, if there is one, or cannot be reached.
    func stop() {
        let last: Shared = shared.withLock { (shared: inout Shared) in
            defer { shared = Shared(isStopped: true) }
            return shared
        }
        last.timer?.cancel()
        for announcement: EventLoopFuture<Void> in last.announcements { try? announcement.wait() }
    }

    /// Tells the other members that the cluster has been replaced. The other cluster may not know them, or not reach them.
    func announce(_ status: ServerStatus, in network: PeerNetwork) {
        let sent: [EventLoopFuture<Void>] = status.members.filter { $0.id != network.own }.map {
            ask($0.id, with: status, in: network)
        }
        shared.withLock { $0.announcements = sent }
    }

    private func ask(_ member: ProcessID, with status: ServerStatus, in network: PeerNetwork)
        -> EventLoopFuture<Void>
    {
        let link: PeerLink? = network.link(to: member)
        let connected: PeerRoute? = link?.isConnected == true ? link?.route : nil
        let routes: [PeerRoute] =
            connected.map { [$0] } ?? network.dialbackURLs(of: member).map { .dialling($0) }
        let message = StatusMessage(status: status, key: network.keys.own(for: member))
        return EventLoopFuture.andAllComplete(
            routes.map { send(message, by: $0, in: network) }, on: network.loop)
    }

    private func send(
        _ message: StatusMessage, by route: PeerRoute, isAuthentic: Bool = true, in network: PeerNetwork
    ) -> EventLoopFuture<Void> {
        PeerInquiry.status(
            message, route, by: network.encryption, on: network.loop,
            within: IdentityProbe(network: network).timeout
        ).map { (answer: ServerStatus) in
            let address: String = route.url?.host ?? "a member's address"
            network.lifecycle?.step(.heard(answer, address: address, isAuthentic: isAuthentic), in: network)
        }
    }

    // MARK: On the event loop

    private func round(in network: PeerNetwork) {
        guard let host: LifecycleHost = network.lifecycle, let own: ServerStatus = host.observe(in: network)
        else { return }
        defer { rounds += 1 }
        let unasked: [ProcessID] = host.current.unaskedMembers
        for member: ProcessID in own.members.map(\.id)
        where unasked.contains(member) || network.link(to: member)?.isConnected == false {
            once(for: hex(member.rawValue)) {
                ask(member, with: own, in: network).map { host.step(.asked(member), in: network) }
            }
        }
        let memberURLs: [String] = own.members.flatMap(\.peerURLs)
        func call(_ address: String, key: UInt64, isAuthentic: Bool) {
            guard !memberURLs.contains(address), var url = try? PeerURL(address) else { return }
            url.certificateName = list.name(of: address)
            once(for: address) {
                send(
                    StatusMessage(status: own, key: key), by: .dialling(url), isAuthentic: isAuthentic,
                    in: network)
            }
        }
        if rounds % Self.roundsPerFormerMember == 0 {
            for former: Successions.FormerMember in host.successions(in: network)?.flatMap(\.members) ?? [] {
                // The address may have passed to a stranger.
                call(former.peerURL, key: network.keys.own(for: ProcessID(former.id)), isAuthentic: false)
            }
        }
        if rounds % Self.roundsPerListedAddress == 0 {
            for address: String in list.addresses where !list.unresolved.contains(address) {
                call(address, key: DialbackKeys.noKey, isAuthentic: true)
            }
            // Each of the initial members may have been forced into a cluster of its own.
            for address: String in initialURLs where own.cluster.isDeliberate {
                call(address, key: DialbackKeys.noKey, isAuthentic: false)
            }
            list.refresh(on: network.loop) { _ in }
        }
    }

    /// A frozen server gets one question at a time.
    private func once<Value: Sendable>(for target: String, _ ask: () -> EventLoopFuture<Value>) {
        guard pending.insert(target).inserted else { return }
        ask().whenComplete { _ in self.pending.remove(target) }
    }

    /// Answers another server's question, and closes the connection.
    func receive(_ message: StatusMessage, on channel: any Channel, in network: PeerNetwork) {
        guard let host: LifecycleHost = network.lifecycle, let own: ServerStatus = host.observe(in: network)
        else { return channel.close(promise: nil) }
        let address: String = channel.remoteAddress?.ipAddress ?? "an unknown address"
        isAuthentic(message, to: own, on: channel, in: network).whenSuccess { (isAuthentic: Bool) in
            let core: Lifecycle = host.step(
                .heard(message.status, address: address, isAuthentic: isAuthentic), in: network)
            channel.writeAndFlush(ByteBuffer(bytes: StatusMessage(status: core.status ?? own).frame))
                .whenComplete { _ in channel.close(promise: nil) }
        }
    }

    private func isAuthentic(
        _ message: StatusMessage, to own: ServerStatus, on channel: any Channel, in network: PeerNetwork
    ) -> EventLoopFuture<Bool> {
        guard let authenticator: PeerAuthenticator = network.authenticator else {
            return network.loop.makeSucceededFuture(true)
        }
        let isKnown: Bool =
            message.key != DialbackKeys.noKey
            && network.keys.isConfirmed(message.key, of: message.status.server.id)
            || authenticator.hasCredentials(channel, in: network)
        let known: EventLoopFuture<Bool> = network.loop.makeSucceededFuture(isKnown)
        // Whether the port admits strangers takes a scan of the store.
        return !isKnown && message.status.canStop(own) ? authenticator.admission(after: known) : known
    }
}

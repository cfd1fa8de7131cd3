import Automata
import Coordination
import NIOCore
import NIOPosix

/// Decides whether an accepted connection comes from the member that its greeting names. Used on the peers' event loop,
/// except for `isRestricted` and `admitsStrangers`.
///
/// While the port is restricted, such a connection carries messages, checkpoints or admin requests only if it has a
/// member's credentials, or a key that was confirmed by *dialback* (as in XMPP, XEP-0220):
///
///     this member                                the member's address
///          │◀─────── greeting, key ───── somebody        │
///          │ a new connection: is this your key? ───────▶│
///          │◀─────────────────────────────────────── yes │
///
/// So a name, an ID or an advertised address proves nothing. The addresses come from the member list and from this
/// member's settings, which only administrators and members change. A member of release 0.5 has no key, and a greeting
/// without one is confirmed only while that release answers at the address.
///
/// The member list and the formation are told to anybody, because an empty server needs them to find its ID.
final class PeerAuthenticator: @unchecked Sendable {
    private static let loggedCertificatesLimit: Int = 64

    private let policy: PeerAccessPolicy
    private weak var server: Server?
    private var loggedCertificates: Set<String> = []
    /// The connections that arrive during a scan of the store share its result.
    private var runningScan: EventLoopFuture<Bool>?

    init(_ policy: PeerAccessPolicy, server: Server) { (self.policy, self.server) = (policy, server) }

    var isRestricted: Bool { server.map { policy.isRestricted($0) } ?? true }

    /// Whether a server without credentials may receive all data. Not for event loops.
    var admitsStrangers: Bool { !isRestricted && server.map(policy.holdsRestrictedData) == false }

    /// Succeeds with true as soon as the sender is confirmed or the port is found to admit strangers.
    func admission(after confirmation: EventLoopFuture<Bool>) -> EventLoopFuture<Bool> {
        guard !isRestricted else { return confirmation }
        let loop: any EventLoop = confirmation.eventLoop
        let scan: EventLoopFuture<Bool> =
            runningScan
            ?? NIOThreadPool.singleton.runIfActive(eventLoop: loop) { self.admitsStrangers }.recover { _ in
                false
            }
        runningScan = scan
        scan.whenComplete { _ in self.runningScan = nil }
        let result: EventLoopPromise<Bool> = loop.makePromise()
        for check in [confirmation, scan] { check.whenSuccess { if $0 { result.succeed(true) } } }
        confirmation.and(scan).map { $0 || $1 }.cascade(to: result)
        return result.futureResult
    }

    func hasCredentials(_ channel: any Channel, in network: PeerNetwork) -> Bool {
        policy.credentials(channel, network.memberHosts) == .ofMember
    }

    /// Tells the operator once of each certificate that is trusted and yet does not count.
    func noteCertificate(of channel: any Channel, in network: PeerNetwork) {
        guard loggedCertificates.count < Self.loggedCertificatesLimit,
            case .otherCertificate(let name) = policy.credentials(channel, network.memberHosts), isRestricted,
            loggedCertificates.insert(name).inserted
        else { return }
        network.report(
            .warning,
            """
            the certificate "\(name, as: "certificate")" does not authenticate a peer, because it is not valid for a \
            member's host. If it belongs to a member, add its name to --peer-cert-allowed-cn
            """)
    }

    /// Whether the sender of a greeting is the member that it names. The answer is remembered.
    func confirm(_ greeting: PeerGreeting, on channel: any Channel, in network: PeerNetwork)
        -> EventLoopFuture<Bool>
    {
        let (sender, key): (ProcessID, UInt64) = (greeting.sender, greeting.key ?? DialbackKeys.noKey)
        let isKnown: Bool = network.keys.isConfirmed(key, of: sender) || hasCredentials(channel, in: network)
        let answer: EventLoopFuture<Bool> =
            isKnown ? network.loop.makeSucceededFuture(true) : dialBack(sender, key: key, in: network)
        return answer.map { (isConfirmed: Bool) in
            if isConfirmed { network.keys.confirm(key, of: sender) }
            if !network.keys.isSaved { network.admission?.saveKeys() }
            return isConfirmed
        }
    }

    /// The first confirmation counts, so that an outdated address delays nothing.
    private func dialBack(_ sender: ProcessID, key: UInt64, in network: PeerNetwork) -> EventLoopFuture<Bool>
    {
        let question = PeerGreeting(
            purpose: key == DialbackKeys.noKey ? .inquiry : .dialback, clusterID: network.clusterID,
            sender: network.own, receiver: sender, formation: key)
        let result: EventLoopPromise<Bool> = network.loop.makePromise()
        let attempts: [EventLoopFuture<Void>] = network.dialbackURLs(of: sender).map { (url: PeerURL) in
            PeerInquiry.ask(
                .dialling(url), question, by: network.encryption, on: network.loop,
                within: IdentityProbe(network: network).timeout, callBack: {}
            ).map { (answer: PeerGreetingAnswer) in
                guard answer.verdict == .welcome, answer.clusterID == network.clusterID,
                    answer.member == sender,
                    key != DialbackKeys.noKey || answer.version < PeerGreeting.dialbackVersion
                else { return }
                result.succeed(true)
            }
        }
        EventLoopFuture.andAllComplete(attempts, on: network.loop).whenComplete { _ in result.succeed(false) }
        return result.futureResult
    }
}

extension PeerNetwork {
    func answer(dialback greeting: PeerGreeting) -> PeerGreetingAnswer {
        let isOwn: Bool = greeting.receiver == own && keys.isOwn(greeting.formation, for: greeting.sender)
        return PeerGreetingAnswer(verdict: isOwn ? .welcome : .unconfirmed, clusterID: clusterID, member: own)
    }
}

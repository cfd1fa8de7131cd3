import Automata
import Member
import NIOCore
import Synchronization
import WriteAheadLog

/// Stops a member whose cluster has turned out to be a second one (`ClusterContact.supersedes`), and keeps its data
/// directory from starting again. The data stays as it is.
final class SecondClusterStop: Sendable {
    /// Holds the nonce of the formation and the cause, each on one line.
    private static let markName: String = "second-cluster"
    private static let forwardingTimeout: TimeAmount = .seconds(2)

    private let recipient: ClusterContact.Recipient
    private let directory: DataDirectory
    /// The handshakes that tell the other members. Nil until the member stops.
    private let forwarded: Mutex<[EventLoopFuture<PeerGreetingAnswer>]?> = Mutex(nil)

    /// Throws if the member has stopped for this reason before.
    init(_ options: ServerOptions, identity: Identity, directory: DataDirectory, formation: OwnFormation)
        throws
    {
        recipient = ClusterContact.Recipient(
            clusterID: identity.clusterID, memberID: identity.memberID, settings: options.contactSettings())
        self.directory = directory
        guard let mark = try directory.read(Self.markName) else { return }
        let lines: [Substring] = String(decoding: mark, as: UTF8.self).split(separator: "\n")
        guard let nonce = lines.first.flatMap({ UInt64($0, radix: 16) }), nonce != formation.known?.nonce
        else {
            throw ServerError(.foreignDirectory, message(cause: String(lines.last ?? "")))
        }
        // The operator has forced a new cluster from this data since.
        try directory.remove(Self.markName)
    }

    /// On the peers' event loop.
    func receive(_ contact: ClusterContact, from address: String, in network: PeerNetwork) {
        let roster: Roster = network.roster
        guard roster.epoch > 0, let formation = network.formation.known, forwarded.withLock({ $0 == nil }),
            contact.supersedes(
                recipient, formation: formation.nonce,
                members: roster.members.map(\.id) + formation.configuration.voters,
                unixMilliseconds: WallClock.unixMilliseconds)
        else { return }
        let cause: String =
            "member \(hex(contact.sender.rawValue)) of the older cluster \(hex(contact.clusterID)) is running "
            + "(reported from \(address))"
        do {
            try directory.replace(Self.markName, with: Array("\(hex(formation.nonce))\n\(cause)\n".utf8))
        } catch {
            network.report(
                .warning, "cannot record in the data directory that this member must not start: \(error)")
        }
        // The older cluster does not know the members that have joined this one.
        let handshakes: [EventLoopFuture<PeerGreetingAnswer>] = roster.members.compactMap { member in
            guard member.id != network.own,
                let route = network.link(to: member.id)?.route
                    ?? member.peerURLs.first.flatMap({ try? PeerURL($0) }).map({ PeerRoute.dialling($0) })
            else { return nil }
            var contact: ClusterContact = contact
            contact.receiver = member.id
            return PeerInquiry.ask(
                route, contact.greeting(.messages), by: network.encryption, on: network.loop,
                within: Self.forwardingTimeout, callBack: {})
        }
        forwarded.withLock { $0 = handshakes }
        network.host.send(.failed(message(cause: cause)))
    }

    /// Blocks until the other members have been told, or cannot be.
    func finish() {
        for handshake in forwarded.withLock({ $0 }) ?? [] { _ = try? handshake.wait() }
    }

    private func message(cause: String) -> String {
        """
        this member belongs to a second cluster, which was bootstrapped on empty data directories although the \
        cluster already existed: \(cause). The writes that the second cluster acknowledged are still in \
        \(directory.path); save them with synod backup FILE --stale --data-dir=\(directory.path). To rejoin the older \
        cluster, move that directory and any --wal-dir aside, and start the server again. To keep this cluster \
        instead, stop the older one for good and delete \(directory.path(of: Self.markName)). See \
        docs/operations/membership.md
        """
    }
}

import Automata
import Coordination
import Lifecycle
import Member
import NIOCore

/// Sends join requests to the addresses at which a server of this cluster may be running without being a member, so
/// that it learns of the cluster (`ClusterContact`). Used on the peers' event loop only.
///
/// Those are the addresses of the members that cannot be reached, and the other addresses in the `--join` list from
/// which the cluster was bootstrapped, which DNS may have left out at that time.
final class MemberContacts: @unchecked Sendable {
    /// It is shorter than `BootstrapGuard.listeningTime`.
    static let interval: TimeSpan = .milliseconds(500)
    /// The list is resolved and contacted in every tenth round.
    private static let roundsPerListRound: Int = 10

    private let own: BootstrapAgreement.Report
    private let settings: ClusterContact.Settings
    private let list: JoinList
    private var rounds: Int = 0
    /// The addresses from DNS whose certificate is checked against the IP address instead of the name.
    private var verifiedByAddress: Set<String> = []

    init(_ options: ServerOptions) {
        own = options.joinReport()
        settings = options.contactSettings()
        list = JoinList(
            settings.bootstrapList.compactMap { try? PeerURL($0) },
            prefersIPv6: options.listenPeerURLs.allSatisfy { (try? PeerURL($0))?.host.contains(":") == true })
    }

    /// Call it once in every `interval`.
    func contact(through network: PeerNetwork) {
        let roster: Roster = network.roster
        guard roster.epoch > 0, let formation = network.formation.known else { return }
        func contact(for member: Roster.Entry?) -> ClusterContact {
            var expected: ClusterContact.Settings = settings
            // A member that was added and has never started has no name.
            expected.member = member.flatMap {
                $0.name.isEmpty ? nil : JoinCandidate(name: $0.name, peerURLs: $0.peerURLs)
            }
            return ClusterContact(
                clusterID: network.clusterID, formation: formation.nonce, sender: network.own,
                receiver: member?.id ?? ProcessID(0), expected: expected)
        }
        for member in roster.members where network.link(to: member.id)?.isConnected == false {
            guard let url = member.peerURLs.first.flatMap({ try? PeerURL($0) }) else { continue }
            _ = send(contact(for: member), to: url, by: network.encryption, on: network.loop)
        }
        defer { rounds += 1 }
        guard rounds % Self.roundsPerListRound == 0 else { return }
        verifiedByAddress.formIntersection(list.addresses)
        let skipped: [String] = list.unresolved + roster.members.flatMap(\.peerURLs)
        for address in list.addresses where !skipped.contains(address) {
            send(contact(for: nil), toListed: address, through: network)
        }
        // A name that does not resolve names nobody to contact.
        list.refresh(on: network.loop) { _ in }
    }

    private func send(_ contact: ClusterContact, toListed address: String, through network: PeerNetwork) {
        guard let url = try? PeerURL(address) else { return }
        let name: String? = verifiedByAddress.contains(address) ? nil : list.name(of: address)
        send(contact, to: url, by: network.encryption?.verifying(name), on: network.loop).whenFailure { _ in
            self.verifiedByAddress.formSymmetricDifference([address])
        }
    }

    private func send(
        _ contact: ClusterContact, to url: PeerURL, by encryption: PeerEncryption?, on loop: any EventLoop
    ) -> EventLoopFuture<JoinAnswer> {
        PeerInquiry.join(
            contact.request(from: own), after: contact.greeting(.join), asking: url, by: encryption, on: loop,
            within: TimeAmount(BootstrapAgreement.listeningTime))
    }
}

extension PeerEncryption {
    /// Checks the peer's certificate against `name`, if there is one, instead of the host that is dialed.
    func verifying(_ name: String?) -> PeerEncryption {
        guard let name else { return self }
        var encryption: PeerEncryption = self
        encryption.dialling = { channel, _ in try self.dialling(channel, name) }
        encryption.negotiation?.handshakes = (negotiation?.handshakes ?? []).map {
            (handshake: @escaping PeerNegotiation.Handshake) -> PeerNegotiation.Handshake in
            { channel, _ in handshake(channel, name) }
        }
        return encryption
    }
}

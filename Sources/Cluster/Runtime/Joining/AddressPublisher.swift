import Automata
import Coordination
import Member
import NIOCore

/// Records this member's advertised peer URLs in the member list if `AddressChange` says so. It acts only after a start,
/// so it does not undo a later `member update`. It uses the log entry of that command, which all releases understand.
struct AddressPublisher {
    private static let interval: TimeSpan = .milliseconds(250)

    private let server: Server
    private let network: PeerNetwork
    private let advertised: [PeerURL]
    /// Only `--join` and Consul's files are expected to state the current address.
    private let settingsAreCurrent: Bool

    /// When to call `advance`; nil once the member list is settled.
    private(set) var nextAttempt: Instant? = MonotonicClock.now() + .milliseconds(10)

    init(_ server: Server, _ network: PeerNetwork) {
        (self.server, self.network) = (server, network)
        advertised = PeerURL.valid(in: server.options.advertisePeerURLs).filter { $0.port != 0 }
        settingsAreCurrent = server.options.statesCurrentAddress
        // A member that is new has been given its URLs just now.
        if !server.isRestart, !settingsAreCurrent { nextAttempt = nil }
    }

    /// Blocks for probes and requests. A request that fails is repeated by a later call.
    mutating func advance() {
        guard let due: Instant = nextAttempt, due <= MonotonicClock.now() else { return }
        nextAttempt = (try? settle()) == true ? nil : MonotonicClock.now() + Self.interval
    }

    /// Whether the member list may still have a former address of this member.
    var isMoving: Bool { nextAttempt != nil && ownEntry.flatMap(change(for:)) != nil }

    private var ownEntry: ServiceMember? { server.status.members.first { $0.id == network.own.rawValue } }

    private func change(for entry: ServiceMember) -> AddressChange? {
        let recorded: [PeerURL] = PeerURL.valid(in: entry.peerURLs)
        guard AddressChange.isUsable(advertised.map(\.address), for: recorded.map(\.address)) else {
            return nil
        }
        return AddressChange(
            recorded: recorded.map(\.description), advertised: advertised.map(\.description),
            acceptsPlaintext: server.options.isInTLSTransition)
    }

    /// Returns whether nothing is left to do.
    private func settle() throws -> Bool {
        // The bootstrap has recorded an initial member's URLs. A wiped one may be listed at another address.
        if !server.isRestart, let disk = network.formation.disk,
            network.formation.known?.isFounder(network.own, disk) == true
        {
            return true
        }
        guard let stored: ServiceMember = ownEntry else { return false }
        if !settingsAreCurrent, change(for: stored) == nil { return true }
        // The member publishes its name and client URLs together with the recorded peer URLs, so that must come first.
        guard server.status.leaderID != 0, stored.name == server.options.name,
            stored.clientURLs == server.options.advertiseClientURLs
        else { return false }
        if !stored.isLearner { try server.call(.linearizableRead, on: network.loop) }
        guard let entry: ServiceMember = ownEntry, let change: AddressChange = change(for: entry) else {
            return true
        }
        let probe = IdentityProbe(network: network)
        let (new, old): (AddressChange.Destination, AddressChange.Destination) = try probe.destination(
            of: advertised
        )
        .and(probe.destination(of: PeerURL.valid(in: entry.peerURLs))).wait()
        let (newText, oldText): (String, String) = (
            change.urls.joined(separator: ","), entry.peerURLs.joined(separator: ",")
        )
        // A member that dials with TLS whatever the scheme also reaches itself at its recorded http URL.
        let onlyAddsTLS: Bool =
            network.encryption?.ignoresScheme == true && advertised.allSatisfy(\.isSecure)
            && AddressChange.haveSameAddresses(change.urls, entry.peerURLs)
        guard
            AddressChange.isJustified(
                settingsAreCurrent: settingsAreCurrent || onlyAddsTLS, advertised: new, recorded: old)
        else {
            network.report(
                .warning,
                """
                keeping the peer URLs \(oldText, as: "peer-urls") in the member list, because this member cannot confirm \
                that it has moved to the advertised \(newText, as: "advertised-peer-urls"). Correct the setting, or run \
                synod admin member update
                """)
            return true
        }
        let command: LedgerCommand = .publishMember(
            id: entry.id, name: entry.name, peerURLs: change.urls, clientURLs: entry.clientURLs)
        try server.call(.command(command.command), on: network.loop)
        network.report(
            .info,
            "recorded this member's new peer URLs \(newText, as: "peer-urls") in place of \(oldText, as: "former-peer-urls")"
        )
        // The next call checks the result.
        return false
    }
}

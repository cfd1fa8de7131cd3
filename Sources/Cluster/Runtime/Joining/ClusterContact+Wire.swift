import Automata
import Lifecycle
import Member
import Replica

// A contact travels in the handshake of a connection, and in the join request that may follow it.
extension ClusterContact {
    /// Nil unless the handshake is that of a member of a formed cluster.
    init?(_ greeting: PeerGreeting, request: JoinRequest? = nil) {
        guard greeting.clusterID != 0, [.messages, .bulk, .join].contains(greeting.purpose) else {
            return nil
        }
        self.init(
            clusterID: greeting.clusterID, formation: greeting.formation, sender: greeting.sender,
            receiver: greeting.receiver,
            expected: request.map {
                Settings(
                    token: $0.report.token, member: $0.report.proposal.first,
                    bootstrapList: $0.report.contacts)
            })
    }

    /// The contact may be another server's, so the greeting proves no identity. The receiver waits for a key all the same.
    func greeting(_ purpose: PeerGreeting.Purpose) -> PeerGreeting {
        PeerGreeting(
            purpose: purpose, clusterID: clusterID, sender: sender, receiver: receiver, formation: formation,
            key: purpose.isForMembers ? DialbackKeys.noKey : nil)
    }

    /// - Parameter own: the sender's report.
    func request(from own: BootstrapAgreement.Report) -> JoinRequest {
        var report: BootstrapAgreement.Report = own
        report.proposal = [expected?.member].compactMap(\.self)
        report.contacts = expected?.bootstrapList ?? []
        return JoinRequest(report: report)
    }
}

extension ServerOptions {
    func contactSettings() -> ClusterContact.Settings {
        let report: BootstrapAgreement.Report = joinReport()
        let list: [String] = report.expected > 0 ? join?.urls ?? [] : []
        return ClusterContact.Settings(
            token: report.token, member: report.candidate,
            bootstrapList: list.compactMap { try? PeerURL($0).description }.sorted())
    }
}

extension FormationStamp {
    /// The nonce of a formation that is made now.
    static func newNonce(isDeliberate: Bool) -> UInt64 {
        nonce(
            unixMilliseconds: WallClock.unixMilliseconds, isDeliberate: isDeliberate,
            random: .random(in: 1 ... .max))
    }
}

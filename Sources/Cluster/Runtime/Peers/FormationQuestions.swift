import Automata
import NIOCore

/// Asks other processes how the cluster was formed, and says in the log why one cannot be asked. What they answer comes to
/// the host. Used on the peers' event loop only.
final class FormationQuestions: @unchecked Sendable {
    /// One question at a time goes to a member by each way.
    private struct Way: Hashable {
        let member: ProcessID
        /// Nil where it is to call back.
        let url: PeerURL?
    }

    /// Of the reasons that are remembered for a member, so that each stands in the log once.
    private static let reasonsLimit = 16

    private var underWay: Set<Way> = []
    private var toldReasons: [ProcessID: Set<String>] = [:]

    func ask(_ greeting: PeerGreeting, at urls: [PeerURL], in network: PeerNetwork) {
        for url in urls { ask(greeting, by: .dialling(url), in: network) }
        guard toldReasons[greeting.receiver] != nil else { return }
        ask(greeting, by: .callBack(of: greeting.receiver, network.callBacks, reason: ""), in: network)
    }

    private func ask(_ greeting: PeerGreeting, by route: PeerRoute, in network: PeerNetwork) {
        let way = Way(member: greeting.receiver, url: route.url)
        guard underWay.insert(way).inserted else { return }
        PeerInquiry.ask(
            route, greeting, by: network.encryption, on: network.loop,
            within: TimeAmount(network.times.greeting),
            callBack: { if let url = way.url { network.callBack(way.member, at: url, because: "") } }
        ).whenComplete { [self] result in
            underWay.remove(way)
            switch result {
            case .success(let answer):
                if let news = answer.news {
                    _ = network.host.offer(.formation(news, from: way.member))
                } else if answer.verdict != .welcome {
                    tell(answer.reason(for: greeting), of: way, to: network.report)
                }
            case .failure(let error): tell(reason(of: error), of: way, to: network.report)
            }
        }
    }

    private func tell(_ reason: String, of way: Way, to report: Reporter) {
        guard let url = way.url, toldReasons[way.member, default: []].count < Self.reasonsLimit,
            toldReasons[way.member, default: []].insert("\(url): \(reason)").inserted
        else { return }
        report(
            .warning,
            "cannot get the bootstrap state from \(member: way.member, as: "remote-member-id") at "
                + "\(url, as: "remote-addr"): \(reason, as: "error")")
    }
}

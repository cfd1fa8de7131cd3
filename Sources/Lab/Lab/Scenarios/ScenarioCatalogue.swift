import TextForms

/// Every scenario.
package enum ScenarioCatalogue {
    package static let scenarios: [Scenario] = [
        SnapshotScenario.tokens.saying("every token counted once", or: "tokens miscounted", see: .snapshots),
        SnapshotScenario.bank.saying("the sum is right", or: "the sum is wrong", see: .snapshots),
        SynodScenario.duel.saying(
            "agreement kept", or: "agreement broken", see: [.quorums, .safetyAndLiveness], phases: .paxos),
        UndecidedScenario.adversary.saying(
            "as the theorem says", or: "not as the theorem says", see: [.impossibility, .safetyAndLiveness],
            phases: .paxos),
        BenOrScenario.coins.saying("all decided alike", or: "no common decision", see: [.impossibility]),
        ChatScenario.chat.saying("causal order kept", or: "causal order broken", see: [.timestamps]),
        AuctionScenario.auction.saying(
            "total order kept", or: "total order broken", see: [.totalOrder], phases: .paxos),
        CrashScenario.crash.saying(
            "agreement kept", or: "agreement broken", see: [.reliableMulticast], phases: .repair),
        FailoverScenario.failover.saying(
            "all applied the same", or: "not all applied the same", see: [.quorums], phases: .paxos),
        CellScenario.failOver.saying(
            "client and master agree", or: "client and master disagree",
            see: [.safetyAndLiveness]),
        GossipScenario.swim.saying(
            "membership is accurate", or: "a member was misjudged", see: [.gossip], phases: .swim),
    ]

    package static func scenario(_ name: String) throws -> Scenario {
        guard let found = scenarios.first(where: { $0.name == name }) else {
            let names = scenarios.map(\.name)
            if let meant = NearestName.of(name, in: names) {
                throw ScenarioError("there is no scenario \"\(name)\"; did you mean \(meant)?")
            }
            throw ScenarioError(
                "there is no scenario \"\(name)\"; there are \(names.joined(separator: ", "))")
        }
        return found
    }
}

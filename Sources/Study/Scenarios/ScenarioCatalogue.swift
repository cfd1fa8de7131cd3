import TextForms

/// Every scenario.
public enum ScenarioCatalogue {
    public static let scenarios: [Scenario] = [
        SnapshotScenario.tokens, SnapshotScenario.bank, SynodScenario.duel, UndecidedScenario.adversary,
        BenOrScenario.coins, ChatScenario.chat, AuctionScenario.auction, CrashScenario.crash,
        FailoverScenario.failover, CellScenario.failOver,
    ]

    public static func scenario(_ name: String) throws -> Scenario {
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

import GlobalSnapshot
import ModelChecking

extension ModelCatalogue {
    /// The name of the property that the recorded sum of a snapshot must have.
    package static let rightSum = SnapshotSystem.rightSum

    private static let topology = Parameter(
        "topology", "channel topology",
        .choice(SnapshotSystem.Topology.allCases.map(\.rawValue)), standard: "complete")
    private static let tokens = Parameter(
        "tokens", "initial tokens of each process", .numbers(0...100, count: 1...16), standard: [1, 0])
    private static let initiators = Parameter(
        "initiators", "processes that may start the snapshot", .numbers(1...16, count: 1...16), standard: [1])

    private static let runs = Parameter(
        "liveness", "also check that a started snapshot completes if channels deliver",
        .flag)

    private static func flaw(_ flaws: [SnapshotFlaw]) -> Parameter {
        Parameter("flaw", "deliberate bug to add", .choice(flaws.map(\.rawValue)))
    }

    private static func system(_ values: ParameterValues) throws(CatalogueError) -> SnapshotSystem {
        var system = SnapshotSystem()
        system.topology = SnapshotSystem.Topology(rawValue: values.word("topology") ?? "") ?? .complete
        system.tokens = values.numbers("tokens").map { UInt64($0) }
        system.initiators = values.numbers("initiators")
        system.looksAtRuns = values.isSaid("liveness")
        system.flaw = values.word("flaw").flatMap(SnapshotFlaw.init)
        for initiator in system.initiators where initiator > system.tokens.count {
            throw CatalogueError("there is no process \(initiator) among \(system.tokens.count)")
        }
        return system
    }

    static let chandyLamport = Entry(
        name: "chandy-lamport",
        summary: "Synod's Chandy-Lamport snapshot, in the system of CLSnap.tla",
        parameters: [
            topology, tokens, initiators,
            Parameter("non-fifo", "deliberate bug: channels may reorder messages", .flag),
            flaw(SnapshotFlaw.ofChandyLamport), runs,
        ]
    ) { (values) throws(CatalogueError) in
        var system = try system(values)
        if values.isSaid("non-fifo") { system.network = .overtaking }
        return CheckableModel(
            system.model(ChandyLamport.self), "chandy-lamport", values, narrator: .snapshot())
    }

    static let laiYang = Entry(
        name: "lai-yang",
        summary: "Synod's Lai-Yang snapshot, on unordered channels",
        parameters: [
            topology, tokens, initiators,
            Parameter("passes", "tokens that each process may send", .number(0...100), standard: 2),
            flaw(SnapshotFlaw.ofLaiYang), runs,
        ]
    ) { (values) throws(CatalogueError) in
        var system = try system(values)
        system.network = .unordered
        system.passes = values["passes"]
        return CheckableModel(system.model(LaiYang.self), "lai-yang", values, narrator: .snapshot())
    }
}

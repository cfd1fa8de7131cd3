import ModelChecking

extension ModelCatalogue {
    static let gossip = Entry(
        name: "gossip",
        summary: "Synod's SWIM with Lifeguard: probes, suspicion and refutation",
        parameters: [
            Parameter("members", "members of the pool", .number(2...4), standard: 2),
            Parameter("probes", "probes that the first member begins", .number(1...4), standard: 1),
            Parameter("losses", "packets that may be lost", .number(0...4), standard: 1),
            Parameter("crash", "one member other than the first may crash", .flag),
            Parameter("no-push-pull", "rely on broadcasts alone, without anti-entropy", .flag),
        ]
    ) { (values) throws(CatalogueError) in
        let model = GossipModel(
            members: values["members"], probes: values["probes"], losses: values["losses"],
            mayCrash: values.isSaid("crash"), usesPushPull: !values.isSaid("no-push-pull"))
        return CheckableModel(model, "gossip", values)
    }
}

import ModelChecking

extension ModelCatalogue {
    static let cell = Entry(
        name: "cell",
        summary: "the production's sessions and caches of a Chubby cell, around one file and one lock",
        parameters: [
            Parameter(
                "clients", "clients, each of which reads once and renews once", .number(1...3), standard: 1),
            Parameter("seconds", "seconds that pass; a lease lasts two", .number(2...9), standard: 4),
            Parameter("fail-overs", "changes of master", .number(0...3), standard: 1),
            Parameter(
                "slow-clocks", "the clients' clocks run at half speed, which is beyond the bound", .flag),
        ]
    ) { (values) throws(CatalogueError) in
        let model = CellModel(
            clients: values["clients"], seconds: UInt64(values["seconds"]),
            failOvers: UInt64(values["fail-overs"]),
            hasSlowClocks: values.isSaid("slow-clocks"))
        return CheckableModel(model, "cell", values)
    }
}

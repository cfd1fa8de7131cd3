import ModelChecking

extension ModelCatalogue {
    static let cell = Entry(
        name: "cell",
        summary: "Synod's Chubby sessions and caches, with one file and one lock",
        parameters: [
            Parameter(
                "clients", "clients, each of which reads once and renews once", .number(1...3), standard: 1),
            Parameter(
                "seconds", "length of the run in seconds; a lease lasts two", .number(2...9), standard: 4),
            Parameter("fail-overs", "number of master failovers", .number(0...3), standard: 1),
            Parameter(
                "slow-clocks", "run client clocks at half speed, beyond the allowed drift", .flag),
        ]
    ) { (values) throws(CatalogueError) in
        let model = CellModel(
            clients: values["clients"], seconds: UInt64(values["seconds"]),
            failOvers: UInt64(values["fail-overs"]),
            hasSlowClocks: values.isSaid("slow-clocks"))
        return CheckableModel(model, "cell", values)
    }
}

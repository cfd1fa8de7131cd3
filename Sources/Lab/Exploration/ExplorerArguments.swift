import TextForms

/// The command line of a program that calls `Explorer.main()`.
struct ExplorerArguments {
    enum Command: String, CaseIterable { case serve, check, steer }

    private(set) var command = Command.serve
    private(set) var address = "127.0.0.1:8470"
    private(set) var states: Int?
    private(set) var out: String?
    /// As typed: the explorer checks these two against the model, as it does for the address of a page.
    private(set) var start: String?
    private(set) var steps: String?

    init(_ arguments: [String]) throws(OptionError) {
        var rest = arguments[...]
        if rest.first?.hasPrefix("--") == false {
            command = try OptionValue.choice(of: Command.self).value(rest.removeFirst(), of: "the command")
        }
        try OptionTable(Self.rows(of: command)).parse(rest, into: &self)
    }

    private static func rows(of command: Command) -> [OptionRow<Self>] {
        let states = OptionRow<Self>.value("--states", .number(from: 1)) { $0.states = $1 }
        let out = OptionRow<Self>.value("--out", .text("FILE")) { $0.out = $1 }
        switch command {
        case .serve: return [states, .value("--listen", .text("HOST:PORT")) { $0.address = $1 }]
        case .check: return [states, out]
        case .steer:
            return [
                states, out, .value("--start", .text("N")) { $0.start = $1 },
                .value("--steps", .text("N.N")) { $0.steps = $1 },
            ]
        }
    }
}

import Testing
import TextForms

@Suite("The table of options") struct OptionTableTests {
    private enum Order: String, CaseIterable { case fifo, causal }

    private struct Settings: Equatable {
        var runs = 100
        var seed: UInt64 = 1
        var order = Order.fifo
        var name = "none"
        var traces = false
    }

    private func table(takesOperands: Bool = false) -> OptionTable<Settings> {
        OptionTable(
            [
                .value("--runs", .number(1...999), "so many\nat most") { $0.runs = $1 },
                .value("--seed", .seed) { ($0.seed, $0.runs) = ($1, 1) },
                .value("--order", .choice(of: Order.self)) { $0.order = $1 },
                .value("--name", .text("NAME")) { $0.name = $1 }.or("-n"),
                .flag("--trace", "print every step") { $0.traces = true },
            ], takesOperands: takesOperands, commands: ["members"])
    }

    private func parse(_ arguments: String...) throws -> Settings {
        var settings = Settings()
        try table().parse(arguments, into: &settings)
        return settings
    }

    @Test("a value stands behind a blank or an equals sign, and a later option overrides an earlier one")
    func values() throws {
        #expect(
            try parse("--runs", "3", "--order=causal", "--trace")
                == Settings(runs: 3, order: .causal, traces: true))
        #expect(try parse("--runs=3", "--seed", "7") == Settings(runs: 1, seed: 7))
        #expect(try parse("--seed", "7", "--runs=3") == Settings(runs: 3, seed: 7))
        #expect(try parse("-n=a=b").name == "a=b" && parse("--name", "--trace") == Settings(name: "--trace"))
        #expect(try parse("--name=", "--trace") == Settings(name: "", traces: true))
    }

    @Test("operands keep their order among the options")
    func operands() throws {
        var settings = Settings()
        let files = try table(takesOperands: true).parse(["a=b", "--runs", "2", "-", "c"], into: &settings)
        #expect(files == ["a=b", "-", "c"] && settings.runs == 2)
        #expect(throws: OptionError.self) { try table(takesOperands: true).parse(["--x"], into: &settings) }
    }

    @Test(
        "a wrong command line gets one line and exit code 2, and the command does not run",
        arguments: [
            (["--sede=3"], #"unknown option "--sede"; did you mean --seed?"#),
            (["membres"], #"unexpected argument "membres"; did you mean members?"#),
            ([""], #"unexpected argument """#), (["--runs"], "--runs needs a value"),
            (["--runs", "0"], #"--runs must be a number from 1 to 999, not "0""#),
            (
                ["--order", "casual"],
                #"--order must be one of fifo, causal, not "casual"; did you mean causal?"#
            ),
            (["--trace=no"], "--trace does not take a value"),
        ])
    func refusals(arguments: [String], reason: String) {
        var (said, complaints) = ([String](), [String]())
        let code = table().run(
            "go", usage: "", arguments, Settings(), { said.append($0) }, { complaints.append($0) },
            body: { _, _ in 0 })
        #expect(code == 2 && said.isEmpty && complaints == ["go: \(reason); see go --help"])
    }

    @Test(
        "a request for help prints the usage alone",
        arguments: [["help"], ["--runs", "x", "-h"], ["--help"]])
    func help(arguments: [String]) {
        var said: [String] = []
        let code = table().run(
            "go", usage: table().help, arguments, Settings(), { said.append($0) }, { _ in },
            body: { _, _ in 1 })
        #expect(
            code == 0 && said == ["  --runs N  so many\n            at most\n  --trace   print every step"])
    }

    @Test("bytes, lists and seconds accept their forms and no others")
    func kinds() {
        let bytes = ["7", "2k", "512MiB", "4GB", "4Q", "M", "99999999999G"].map(OptionValue<Int>.bytes.read)
        #expect(bytes == [7, 2048, 512 << 20, 4 << 30, nil, nil, nil])
        #expect(
            ["1,2", "1,,2", "1,9", ""].map(OptionValue<[Int]>.numbers(0...8).read) == [
                [1, 2], nil, nil, nil,
            ])
        #expect(
            ["0.25", "-1", "nan"].map(OptionValue<Duration>.seconds.read) == [.milliseconds(250), nil, nil])
    }
}

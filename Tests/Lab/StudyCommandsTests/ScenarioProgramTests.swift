import Lab
import Testing

@testable import StudyCommands

@Suite("The commands lab list and lab run") struct ScenarioProgramTests {
    @Test(
        "the command that a run names shows the same run", arguments: ScenarioCatalogue.scenarios.map(\.name))
    func commands(name: String) throws {
        var given = ["seed": "7"]
        if name == "snapshot-bank" { given["naive"] = "yes" }
        if name == "total-auction" { given["order"] = "agreed" }
        let first = try ScenarioCatalogue.scenario(name).run(given).run
        let command = try #require(first.command)
        #expect(command.hasPrefix("synod lab run \(name)") && command.contains("--seed 7"))
        var lines: [String] = []
        let program = ScenarioProgram(say: { lines.append($0) }, complain: { _ in })
        _ = program.run(Array(command.split(separator: " ").map(String.init).dropFirst(2)))
        #expect(lines.joined(separator: "\n") == first.transcript.joined(separator: "\n"))
    }

    @Test("commands: the list, each form, and exit codes")
    func program() throws {
        var lines: [String] = []
        let program = ScenarioProgram(say: { lines.append($0) }, complain: { _ in })
        #expect(program.run(["list"]) == 0 && lines.contains { $0.hasPrefix("snapshot-tokens") })
        for form in ["text", "json", "shiviz", "svg", "html"] {
            #expect(program.run(["run", "ben-or", "--format", form]) == 0)
        }
        #expect(program.run(["run", "snapshot-bank", "--naive", "--seed", "3"]) == 1)
        #expect(program.run(["run", "snapshot-bank", "--naive=false", "--seed", "3"]) == 0)
        lines = []
        #expect(program.run(["run", "snapshot-bank", "--help"]) == 0)
        #expect(lines.contains { $0.contains("--naive") } && !lines.contains { $0.contains("--tokens") })
        for wrong in [
            [], ["run"], ["run", "x"], ["run", "ben-or", "--format", "gif"], ["run", "ben-or", "--seed"],
            ["run", "snapshot-bank", "--naive=perhaps"],
        ] {
            #expect(program.run(wrong) == 2)
        }
    }
}

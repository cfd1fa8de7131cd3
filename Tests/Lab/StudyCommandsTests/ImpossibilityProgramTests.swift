import Testing

@testable import StudyCommands

@Suite("The command lab flp") struct ImpossibilityProgramTests {
    @Test(
        "a wrong command line ends with 2",
        arguments: [
            [], ["fly"], ["valence", "--protocol", "x"], ["adversary", "--seed", "x"],
            ["ben-or", "--crashes", "9"],
            ["adversary", "--rounds", "2"], ["valence", "--ballots", "1,,2"], ["valence", "--ballots"],
            ["valence", "--rounds", "2"], ["valence", "--protocol", "ben-or", "--ballots", "1"],
        ])
    func usage(arguments: [String]) {
        #expect(ImpossibilityProgram(say: { _ in }, complain: { _ in }).run(arguments) == 2)
    }

    @Test("exit codes: 0 seen, 1 disagreement, 3 too many configurations")
    func exitCodes() {
        let program = ImpossibilityProgram(say: { _ in }, complain: { _ in })
        #expect(program.run(["adversary", "--deliveries", "200", "--omega", "--json"]) == 0)
        #expect(program.run(["valence", "--protocol", "wait-for-all-but-one"]) == 1)
        #expect(program.run(["valence", "--max-configurations", "50"]) == 3)
        #expect(program.run(["ben-or", "--seeds", "5", "--json"]) == 0)
    }

    @Test("an interrupted command prints its findings so far, and ends with 130")
    func interrupt() {
        var said: [String] = []
        let program = ImpossibilityProgram(
            say: { said.append($0) }, complain: { _ in }, isInterrupted: { true })
        #expect(program.run(["valence", "--json"]) == 130)
        #expect(said.count == 1 && said[0].contains("\"complete\":false,\"interrupted\":true"))
        #expect(said[0].contains("\"unfinished\":{\"inputs\":\"00\",\"configurations\":"))
        #expect(program.run(["ben-or", "--seeds", "5"]) == 130)
    }
}

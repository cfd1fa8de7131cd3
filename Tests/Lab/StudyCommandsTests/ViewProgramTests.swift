import Foundation
import Testing

@testable import StudyCommands

@Suite("The command lab view") struct ViewProgramTests {
    private static let log = "-- one\n1|a|{\"a\":1}\nnoise\n-- two\n2|a|{\"a\":1}\n3|a|{\"a\":2}\n"
    private static let reading = [
        "--expression", #"(?<event>\d)\|(?<host>\w)\|(?<clock>.*)"#, "--delimiter", "^-- (?<trace>.*)",
    ]

    private func view(_ options: [String]) throws -> (code: Int32, said: String, complaints: [String]) {
        let path = FileManager.default.temporaryDirectory.appending(path: "synod-\(UUID().uuidString)")
        try #require(("\u{FEFF}" + Self.log).data(using: .utf8)).write(to: path)
        defer { try? FileManager.default.removeItem(at: path) }
        var (said, complaints) = ("", [String]())
        let code = ViewProgram(say: { said += $0 }, complain: { complaints.append($0) }).run(
            [path.path] + options)
        return (code, said, complaints)
    }

    @Test(
        "options say how a log is read and which execution is shown, and stand in the command that shows it again"
    )
    func options() throws {
        let (code, said, complaints) = try view(Self.reading + ["--execution", "two"])
        #expect(code == 0 && complaints.isEmpty && said.contains("2 events, 0 messages"))
        #expect(said.hasSuffix("--delimiter '^-- (?<trace>.*)' --execution two"))
    }

    @Test("what is not in a picture is said beside it")
    func remarks() throws {
        let (code, _, complaints) = try view(Self.reading + ["--format", "svg"])
        #expect(code == 0 && complaints.contains { $0.contains("line 3: passed over") })
    }

    @Test("the page of a log names the concept page that explains its vector timestamps")
    func concept() throws {
        let (code, said, _) = try view(Self.reading + ["--format", "html"])
        #expect(code == 0 && said.contains("docs/concepts/multicast-timestamps.md"))
    }

    @Test("a misspelt option is named")
    func misspelt() throws {
        let (code, _, complaints) = try view(["--exection", "2"])
        #expect(code == 2 && complaints.first?.contains("did you mean --execution?") == true)
    }
}

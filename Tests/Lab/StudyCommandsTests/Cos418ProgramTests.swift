import Foundation
import Testing

@testable import StudyCommands

@Suite("The command lab cos418") struct Cos418ProgramTests {
    @Test("the command prints every snapshot, or one, and says what is wrong with its files")
    func command() throws {
        let folder = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent().appending(path: "Simulators/SnapshotSimulationTests/Golden")
        let snapshots = try (0...1).map {
            try String(contentsOf: folder.appending(path: "2servers-concurrent\($0).snap"), encoding: .utf8)
        }
        let files = [
            "--topology", folder.appending(path: "2servers.top").path,
            "--events", folder.appending(path: "2servers-concurrent.events").path,
            "--delays=" + folder.appending(path: "delays.txt").path,
        ]
        func run(_ arguments: [String]) -> (code: Int32, text: String) {
            var lines: [String] = []
            let code = Cos418Program(say: { lines.append($0) }, complain: { _ in }).run(arguments)
            return (code, lines.joined(separator: "\n") + "\n")
        }
        #expect(run(files) == (0, snapshots.joined(separator: "\n")))
        #expect(run(files + ["--snapshot", "1"]) == (0, snapshots[1]))
        #expect(run(files + ["--snapshot", "2"]).code == 1)
        #expect(run(Array(files.dropFirst(2))).code == 2)
        #expect(run(files + ["--speed", "3"]).code == 2)
        #expect(run(["--topology", "no such file"] + files.dropFirst(2)).code == 1)
        #expect(run(["--help"]).code == 0)
    }

    @Test("without a file of delays they are the assignment's, however the other files were saved")
    func withoutDelays() throws {
        let folder = FileManager.default.temporaryDirectory.appending(
            path: "synod-cos418-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        func file(_ name: String, _ text: String) throws -> String {
            let path = folder.appending(path: name)
            try #require(("\u{FEFF}" + text.replacing("\n", with: " \r\n")).data(using: .utf8)).write(
                to: path)
            return path.path
        }
        // The first delay is 3: the token has come after four ticks, and not after three.
        for (ticks, snapshot) in [(3, ["0", "A 2", "B 0", "A B token(1)"]), (4, ["0", "A 2", "B 1"])] {
            var lines: [String] = []
            let code = Cos418Program(say: { lines.append($0) }, complain: { _ in }).run([
                "--topology", try file("top", "2\nA 3\nB 0\nA B\nB A\n"),
                "--events", try file("events", "send A B 1\ntick \(ticks)\nsnapshot B\n"),
            ])
            #expect(code == 0 && lines == snapshot)
        }
    }
}

import Lab
import SnapshotSimulation
import TextForms

/// The command line of a run of Princeton's COS 418: its files in, the snapshots out, each as the text of a
/// `.snap` file, with an empty line between two.
struct Cos418Program {
    /// Writes a line of the result.
    let say: (String) -> Void
    let complain: (String) -> Void

    enum ExitCode {
        static let done: Int32 = 0
        /// A file cannot be read, or the run that it describes cannot be carried out.
        static let impossible: Int32 = 1
    }

    static let usage = """
        usage: lab cos418 --topology F.top --events F.events [options]

        Run a test case from the snapshot assignment of Princeton's COS 418 on Synod's
        Chandy-Lamport implementation, and print the snapshots in the .snap format.

        options:
          --topology F.top   File that describes the processes and channels.
          --events F.events  File that lists the events to run.
          --delays F.txt     File of packet delays. Each packet takes the next number of
                             ticks, plus one (default: the delays of the assignment's
                             own tests).
          --snapshot N       Print only snapshot N, counted from 0.
        """

    private struct Settings {
        var topology = ""
        var events = ""
        var delays: String?
        var only: Int?
    }

    private static var table: OptionTable<Settings> {
        OptionTable([
            .value("--topology", .text("F.top")) { $0.topology = $1 },
            .value("--events", .text("F.events")) { $0.events = $1 },
            .value("--delays", .text("F.txt")) { $0.delays = $1 },
            .value("--snapshot", .number(from: 0)) { $0.only = $1 },
        ])
    }

    /// `arguments` without the name of the program. The result is the exit code.
    func run(_ arguments: [String]) -> Int32 {
        Self.table.run("lab cos418", usage: Self.usage, arguments, Settings(), say, complain) { files, _ in
            guard !files.topology.isEmpty else { throw OptionError("--topology is required") }
            guard !files.events.isEmpty else { throw OptionError("--events is required") }
            return carryOut(files)
        }
    }

    private func carryOut(_ files: Settings) -> Int32 {
        do {
            let snapshots = try COS418.run(
                topology: FileText(files.topology).text, events: FileText(files.events).text,
                delays: files.delays.map { try FileText($0).text } ?? COS418.assignmentDelays)
            return print(snapshots, files.only)
        } catch {
            complain("cos418: \(error)")
            return ExitCode.impossible
        }
    }

    private func print(_ snapshots: [String], _ only: Int?) -> Int32 {
        if let only, !snapshots.indices.contains(only) {
            complain(
                "cos418: snapshot \(only) does not exist; the run took \(snapshots.count), numbered from 0")
            return ExitCode.impossible
        }
        let wanted = only.map { [snapshots[$0]] } ?? snapshots
        for (index, snapshot) in wanted.enumerated() {
            if index > 0 { say("") }
            for line in snapshot.split(whereSeparator: \.isNewline) { say(String(line)) }
        }
        return ExitCode.done
    }
}

import Glibc
import LongWork
import TextForms

/// The command line of a run of Princeton's COS 418: its files in, the snapshots out, each as the text of a
/// `.snap` file, with an empty line between two.
public struct Cos418Program {
    /// Writes a line of the result.
    private let say: (String) -> Void

    public enum ExitCode {
        public static let done: Int32 = 0
        /// A file cannot be read, or the run that it describes cannot be carried out.
        public static let impossible: Int32 = 1
        public static let usage: Int32 = 2
    }

    public static let usage = """
        usage: cos418 --topology F.top --events F.events [--delays F.txt] [--snapshot N]

        Carries out the events on the production core of Chandy and Lamport's algorithm and prints every
        snapshot that was taken, or only the one with that number, counted from 0.
        A packet takes one tick more than the next number of the delays; without a file these are the
        numbers that the assignment's own tests draw.
        """

    public init(say: @escaping (String) -> Void) { self.say = say }

    /// `arguments` without the name of the program. The result is the exit code.
    public func run(_ arguments: [String]) -> Int32 {
        var files: (topology: String, events: String, delays: String?) = ("", "", nil)
        var only: Int?
        var rest = arguments[...]
        while let argument = rest.popFirst() {
            if argument == "--help" || argument == "-h" {
                say(Self.usage)
                return ExitCode.done
            }
            let parts = argument.split(separator: "=", maxSplits: 1).map(String.init)
            guard let flag = parts.first, flag.hasPrefix("--") else {
                return refuse("\"\(argument)\" is no option")
            }
            guard let value = parts.count > 1 ? parts[1] : rest.popFirst() else {
                return refuse("\(argument) needs a value")
            }
            switch flag {
            case "--topology": files.topology = value
            case "--events": files.events = value
            case "--delays": files.delays = value
            case "--snapshot":
                guard let number = Int(value), number >= 0 else {
                    return refuse("--snapshot needs a number, not \"\(value)\"")
                }
                only = number
            default:
                let known = ["--topology", "--events", "--delays", "--snapshot", "--help"]
                return refuse("there is no option \(flag)\(NearestName.hint(flag, in: known))")
            }
        }
        for (flag, file) in [("topology", files.topology), ("events", files.events)] where file.isEmpty {
            return refuse("--\(flag) is missing")
        }
        do {
            let snapshots = try COS418.run(
                topology: FileText(files.topology).text, events: FileText(files.events).text,
                delays: files.delays.map { try FileText($0).text } ?? COS418.assignmentDelays)
            return print(snapshots, only)
        } catch {
            complain("cos418: \(error)")
            return ExitCode.impossible
        }
    }

    private func print(_ snapshots: [String], _ only: Int?) -> Int32 {
        if let only, !snapshots.indices.contains(only) {
            complain("cos418: there is no snapshot \(only) among \(snapshots.count)")
            return ExitCode.impossible
        }
        let wanted = only.map { [snapshots[$0]] } ?? snapshots
        for (index, snapshot) in wanted.enumerated() {
            if index > 0 { say("") }
            for line in snapshot.split(whereSeparator: \.isNewline) { say(String(line)) }
        }
        return ExitCode.done
    }

    private func refuse(_ reason: String) -> Int32 {
        complain("cos418: \(reason); see lab cos418 --help")
        return ExitCode.usage
    }

    private func complain(_ text: String) {
        let bytes = Array((text + "\n").utf8)
        _ = write(2, bytes, bytes.count)
    }
}

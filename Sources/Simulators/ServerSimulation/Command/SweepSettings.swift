import FileAccess
import FoundationEssentials
import TextForms

/// The command line of `synod-sim`.
struct SweepSettings: Sendable {
    static let program: String =
        (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe"))
        ?? CommandLine.arguments[0]

    /// For `--only-seeds-with`: the servers write their audit logs to files.
    static let auditFile: String = "audit-file"

    var server: String = LocalFile.parent(of: program) + "/synod"
    let library: String = LocalFile.parent(of: program) + "/libsimulated.so"
    var firstSeed: UInt64 = 1
    var seeds: Int = 1
    var jobs: Int = 1
    var maxFailures: Int = 10
    var traces: Bool = false
    var keepsFiles: Bool = false
    var serverCount: Int?
    var procedureCount: Int?
    var namedProcedures: [Procedure] = []
    var excludedProcedures: [Procedure] = []
    var namedAPIs: [API] = []
    /// The procedures and APIs that a seed must draw to be run.
    var required: [String] = []
    var serverFlags: [String] = []
    var environment: [String] = []
    /// Set in the process that carries out one seed of a sweep.
    var job: Int?

    var procedures: [Procedure] {
        Procedure.allCases.filter {
            (namedProcedures.isEmpty || namedProcedures.contains($0)) && !excludedProcedures.contains($0)
        }
    }

    var apis: [API] { API.allCases.filter { namedAPIs.isEmpty || namedAPIs.contains($0) } }

    static var options: OptionTable<Self> {
        OptionTable([
            .value(
                "--server", .text("PROGRAM"),
                "The synod binary to test. Default: the one beside this program."
            ) {
                $0.server = $1.hasPrefix("/") ? $1 : FileManager.default.currentDirectoryPath + "/" + $1
            },
            .value("--seed", .seed, "The first seed. Default: 1.") { $0.firstSeed = $1 },
            .value("--seeds", .number(from: 1), "How many seeds to run. Default: 1.") { $0.seeds = $1 },
            .value("--jobs", .number(1...1024), "How many seeds to run at a time, up to 1024. Default: 1.") {
                $0.jobs = $1
            },
            .value(
                "--max-failures", .number(from: 1),
                "Start no more seeds once this many have failed. Default: 10."
            ) {
                $0.maxFailures = $1
            },
            .value(
                "--procedures", list(of: Procedure.self),
                "Draw only these of: \(names(Procedure.allCases, ", "))."
            ) {
                $0.namedProcedures += $1
            },
            .value("--without", list(of: Procedure.self), "Do not draw these procedures.") {
                $0.excludedProcedures += $1
            },
            .value(
                "--apis", list(of: API.self), "Use only these APIs. Choices: \(names(API.allCases, ", "))."
            ) { $0.namedAPIs += $1 },
            .value("--servers", clusterSize, "Start 3 or 5 servers. Default: each seed draws 1, 3 or 5.") {
                $0.serverCount = $1
            },
            .value(
                "--length", .number(1...30), "How many procedures a seed draws, up to 30. Default: 1 to 3."
            ) {
                $0.procedureCount = $1
            },
            .value(
                "--only-seeds-with", requirements,
                "Skip the seeds that do not draw all of these: procedures, APIs or \(auditFile). The others run unchanged."
            ) {
                $0.required += $1
            },
            .value("--environment", variable, "Set a variable for every process. Can be repeated.") {
                $0.environment.append($1)
            },
            .value("--server-flag", serverFlag, "Add a flag to every server. Can be repeated.") {
                $0.serverFlags.append($1)
            },
            .flag("--trace", "Print faults, commands, server logs and what clients do.") {
                $0.traces = true
            },
            .flag("--keep", "Keep the machines' files, and print where they are.") { $0.keepsFiles = true },
            .value("--job", .number(from: 0)) { $0.job = $1 },
        ])
    }

    /// The arguments that decide what the first seed does.
    var runArguments: [String] {
        var words: [String] = [Self.program, "--server=\(server)", "--seed=\(firstSeed)"]
        let omitted: [Procedure] = Procedure.allCases.filter { !procedures.contains($0) }
        if omitted.count > procedures.count {
            words.append("--procedures=\(Self.names(procedures))")
        } else if !omitted.isEmpty {
            words.append("--without=\(Self.names(omitted))")
        }
        if apis != API.allCases { words.append("--apis=\(Self.names(apis))") }
        if let serverCount { words.append("--servers=\(serverCount)") }
        if let procedureCount { words.append("--length=\(procedureCount)") }
        return words + serverFlags.map { "--server-flag=\($0)" } + environment.map { "--environment=\($0)" }
    }

    var replayCommand: String { (runArguments + ["--trace"]).map(Self.shellQuoted).joined(separator: " ") }

    private static func shellQuoted(_ word: String) -> String {
        let isPlain: Bool = word.allSatisfy { $0.isLetter || $0.isNumber || "-_=/.,:".contains($0) }
        return isPlain ? word : "'" + word.replacing("'", with: #"'\''"#) + "'"
    }

    static func names(_ values: [some RawRepresentable<String>], _ separator: String = ",") -> String {
        values.map(\.rawValue).joined(separator: separator)
    }

    private static var clusterSize: OptionValue<Int> {
        OptionValue("N", is: "3 or 5") { ["3", "5"].contains($0) ? Int($0) : nil }
    }

    private static var variable: OptionValue<String> {
        OptionValue("NAME=VALUE", is: "NAME=VALUE, for a variable other than LD_PRELOAD") {
            $0.dropFirst().contains("=") && !$0.hasPrefix("LD_PRELOAD=") ? $0 : nil
        }
    }

    private static var serverFlag: OptionValue<String> {
        OptionValue("FLAG", is: "a flag that leaves info messages on stderr, where the checks read them") {
            let mayHideLog: Bool = ["log-level", "log-outputs"].contains(
                where: $0.drop { $0 == "-" }.hasPrefix)
            return !mayHideLog || ["--log-level=debug", "--log-level=info"].contains($0) ? $0 : nil
        }
    }

    private static var requirements: OptionValue<[String]> {
        OptionValue("NAMES", is: "names of procedures and APIs, or \(auditFile)") { text in
            let words: [String] = text.split(separator: ",", omittingEmptySubsequences: false).map(
                String.init)
            return words.allSatisfy {
                Procedure(rawValue: $0) != nil || API(rawValue: $0) != nil || $0 == auditFile
            }
                ? words : nil
        }
    }

    private static func list<Value: RawRepresentable<String> & CaseIterable>(of _: Value.Type)
        -> OptionValue<[Value]>
    {
        OptionValue("NAMES", is: "some of \(names(Array(Value.allCases)))") { text in
            let words: [Substring] = text.split(separator: ",", omittingEmptySubsequences: false)
            let values: [Value] = words.compactMap { Value(rawValue: String($0)) }
            return values.count == words.count ? values : nil
        }
    }
}

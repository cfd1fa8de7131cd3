import CommandSupport
import TextForms

/// One command of `synod admin` or `synod migrate`. `all` and `migration` are the only lists of them.
struct AdminSubcommand: Sendable {
    var program: String = "admin"
    let name: String
    /// As the usage line shows them. Optional ones are in brackets.
    var operands: [String] = []
    let abstract: String
    var flags: [ServerFlag] = []
    var printsJSON: Bool = true
    /// Returns the exit code.
    let run: @Sendable (AdminInvocation) throws -> Int32

    var words: [String] { name.split(separator: " ").map(String.init) }

    static let sharedFlags: [ServerFlag] = [
        .option(
            "data-dir", .text, "Use the running member that has this data directory on the local machine."),
        .option("endpoint", .text, "Use the member with this --listen-admin address: HOST:PORT, or a URL."),
        .option(
            "user", .text,
            "Administrator to authenticate as on --endpoint: NAME, NAME:PASSWORD, or consul:SECRET_ID for a Consul "
                + "token. If no password is given, the command prompts for it."),
        .option("password-file", .text, "Read the password for --user from this file."),
        .option("cacert", .text, "Path to the CA certificates (PEM) that verify the member's certificate."),
        .option("cert", .text, "Path to the client certificate (PEM) to present to the member."),
        .option("key", .text, "Path to the private key (PEM) for --cert."),
        .option("json", .bool, "Print JSON instead of text."),
    ]

    static let yes: ServerFlag = .option("yes", .bool, "Do not ask for confirmation.")
    private static let limit: ServerFlag = .option("limit", .unsigned, "Maximum number of rows, up to 10000.")

    private static let api: ServerFlag = .option(
        "api", .text, "Only this API: etcd, zookeeper, consul or chubby.")
    private static let prefix: ServerFlag = .option(
        "prefix", .text, "The keys, znodes or files whose names start with this text.")

    static let all: [AdminSubcommand] = [
        AdminSubcommand(
            name: "status",
            abstract: "Show the health, members, space and alarms. Exits with 1 without a quorum."
        ) {
            try $0.status()
        },
        AdminSubcommand(
            name: "doctor",
            abstract: "List what is wrong or risky, with remedies. Exits with 1 if it finds an error.",
            flags: [
                .option(
                    "upgrade", .bool,
                    "List only what makes it unsafe to restart the next member in a rolling upgrade.")
            ]
        ) {
            try $0.doctor()
        },
        AdminSubcommand(
            name: "du", operands: ["[API]", "[PREFIX]"],
            abstract: "Show the size and number of keys by API and prefix.",
            flags: [
                .option("depth", .unsigned, "Levels below PREFIX to group by, from 1 (the default) to 64."),
                limit,
            ]
        ) { try $0.usage() },
        AdminSubcommand(
            name: "locks", operands: ["[API]", "[PREFIX]"],
            abstract: "List the holders and waiters of the locks of all APIs.",
            flags: [limit]
        ) { try $0.locks() },
        AdminSubcommand(
            name: "top",
            abstract: "Count the requests of all members, and show the busiest clients and keys.",
            flags: [
                .option("seconds", .seconds, "How long to count, from 1 to 300 (default 5)."),
                .option("limit", .unsigned, "Maximum number of clients and of keys, up to 2048."),
            ]
        ) { try $0.top() },
        AdminSubcommand(
            name: "history", operands: ["[KEY]"],
            abstract: "Show who changed KEY, or the keys below --prefix, and when.",
            flags: [prefix, api, .option("before", .unsigned, "Only changes before this revision."), limit]
        ) { try $0.history() },
        AdminSubcommand(
            name: "undo", operands: ["[KEY]"],
            abstract:
                "Take a key or a --prefix back to an earlier state, or undo one revision, after a preview.",
            flags: [
                prefix, .option("to", .text, "The state to return to: \(PointInTime.help)."),
                .option(
                    "until", .text, "Leave the keys alone that have changed after this revision or time."),
                .option(
                    "revision", .unsigned,
                    "Undo only this revision, in place of --to. It skips keys that have changed again."), api,
                .option(
                    "deleted-only", .bool, "Bring deleted keys back, and leave all existing ones as they are."
                ),
                .option("dry-run", .bool, "Print the preview and change nothing."),
                .option(
                    "limit", .unsigned,
                    "Maximum number of keys to list, up to 10000. It does not limit the undo."), yes,
            ]
        ) { try $0.undo() },
        AdminSubcommand(name: "member list", abstract: "List the members with their IDs and addresses.") {
            try $0.listMembers()
        },
        AdminSubcommand(
            name: "member add", operands: ["NAME", "PEER_URLS"],
            abstract: "Add a member, and print the flags to start it with.",
            flags: [.option("learner", .bool, "Add a member that does not vote until you promote it.")]
        ) { try $0.addMember() },
        AdminSubcommand(name: "member promote", operands: ["MEMBER"], abstract: "Give a learner its vote.") {
            try $0.change("members/promote", ["member": $0.operands[0]], done: "is now a voter")
        },
        AdminSubcommand(
            name: "member update", operands: ["MEMBER", "PEER_URLS"], abstract: "Change a member's peer URLs."
        ) {
            try $0.change(
                "members/update", ["member": $0.operands[0], "peer-urls": $0.operands[1]],
                done: "has new peer URLs")
        },
        AdminSubcommand(
            name: "member remove", operands: ["MEMBER"], abstract: "Remove a member for good.", flags: [yes]
        ) {
            try $0.confirm(
                "Remove \($0.operands[0]) from the cluster? It can return only with an empty data directory.")
            return try $0.change("members/remove", ["member": $0.operands[0]], done: "has been removed")
        },
        AdminSubcommand(
            name: "leader transfer", operands: ["[MEMBER]"],
            abstract: "Move the leadership to MEMBER, or to any other voter."
        ) { try $0.transferLeadership() },
        AdminSubcommand(
            name: "recover",
            abstract:
                "Compare the running members of a cluster that has lost its quorum for good, and rebuild it from the best.",
            flags: [.option("dry-run", .bool, "Print the comparison and change nothing."), yes]
        ) { try $0.recover() },
        AdminSubcommand(
            name: "settings list",
            abstract: "List the tenant limits, the cluster size and the other settings."
        ) {
            try $0.settings(.GET, "settings")
        },
        AdminSubcommand(
            name: "settings set", operands: ["NAME", "VALUE"],
            abstract:
                "Change a setting on all members without a restart. It overrides the flag of the same name."
        ) { try $0.settings(.POST, "settings/set") },
        AdminSubcommand(
            name: "settings reset", operands: ["NAME"],
            abstract: "Return a setting to each member's flag or default."
        ) {
            try $0.settings(.POST, "settings/reset")
        },
        AdminSubcommand(name: "alarm list", abstract: "List the alarms that are raised.") {
            try $0.listAlarms()
        },
        AdminSubcommand(
            name: "alarm clear", operands: ["NOSPACE|CORRUPT"], abstract: "Clear an alarm on all members.",
            flags: [yes]
        ) { try $0.clearAlarm() },
        AdminSubcommand(
            name: "compact", operands: ["[REVISION]"],
            abstract: "Discard etcd's history before REVISION, or before the current revision.", flags: [yes]
        ) { try $0.compact() },
        AdminSubcommand(
            name: "defrag", operands: ["[MEMBER]"],
            abstract: "Shrink the store file of MEMBER, or of each member in turn."
        ) { try $0.defragment() },
        AdminSubcommand(
            name: "backup", operands: ["FILE"], abstract: "Save the data of all APIs to a backup file.",
            flags: [
                .option(
                    "stale", .bool,
                    "Save the member's data without asking a quorum. The backup may lack acknowledged writes."
                ),
                BackupKeys.writingFlag,
            ], printsJSON: false
        ) {
            try $0.backup()
        },
        AdminSubcommand(
            name: "log-level", operands: ["LEVEL", "[MEMBER]"],
            abstract: "Set the log level of MEMBER, or of all members, until the next restart."
        ) { try $0.setLogLevel() },
    ]

    private var usage: String { (["synod", program, name] + operands).joined(separator: " ") }

    var help: String {
        let shared: [ServerFlag] = Self.sharedFlags.filter { printsJSON || $0.name != "json" }
        return
            "usage: \(usage) [flags]\n\n\(HelpText.wrapped(abstract))\n\nflags:\n\(Self.help(for: flags + shared))"
    }

    static func help(for flags: [ServerFlag]) -> String {
        flags.map { HelpText.entry("--" + $0.name, $0.help, column: 19) }.joined(separator: "\n")
    }

    func check(flags given: [String], operands found: [String]) throws(UsageError) {
        let allowed: [String] = (flags + Self.sharedFlags).map(\.name)
        if let stray: String = given.first(where: { !allowed.contains($0) }) {
            throw UsageError(
                message: "\(name) does not take --\(stray); see synod \(program) \(name) --help", exitCode: 2)
        }
        guard (operands.count { !$0.hasPrefix("[") }...operands.count).contains(found.count) else {
            throw UsageError(message: "usage: \(usage)", exitCode: 2)
        }
    }
}

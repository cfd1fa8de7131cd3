import CommandSupport

extension AdminSubcommand {
    private static let timeout: ServerFlag = .option(
        "timeout", .seconds,
        "Seconds after which no further attempt begins. The default is 30, and 300 for a cutover from ZooKeeper or Consul."
    )

    private static let sourceFlags: [ServerFlag] = [
        .option(
            "from", .text, "The source's product: etcd, zookeeper, consul, or synod for a standby."),
        .option(
            "source", .text,
            "Addresses of all its servers, separated by commas: etcd's client URLs, ZooKeeper's quorum ports, "
                + "Consul's HTTP addresses or Synod's admin addresses."),
        .option("source-cacert", .text, "Path to the CA certificates (PEM) that verify the source."),
        .option(
            "source-cert", .text, "Path to the client certificate (PEM) to present to the source."),
        .option("source-key", .text, "Path to the private key (PEM) for --source-cert."),
        .option("source-user", .text, "Administrator of an etcd or Synod source."),
        .option("source-password-file", .text, "Path to a file with the password of --source-user."),
        .option(
            "source-token-file", .text, "Path to a file with a management token of a Consul source."),
    ]
    private static let accept: ServerFlag = .option(
        "accept", .text, "Go on despite the errors of these checks, such as size,client-addresses.")
    private static let dead: ServerFlag = .option(
        "dead", .text,
        "Names of ZooKeeper or Consul servers whose machines are off and will never start again.")

    /// The commands of `synod migrate`.
    static let migration: [AdminSubcommand] = [
        AdminSubcommand(
            name: "check",
            abstract:
                "List what would break the start (with --from and --source) or the cutover. Exits with 1 if it finds an error.",
            flags: sourceFlags + [dead]
        ) { try $0.checkMigration() },
        AdminSubcommand(
            name: "start",
            abstract:
                "Make this cluster follow a running one, or change the addresses and credentials of the source.",
            flags: sourceFlags + [accept] + standbyFlags
        ) { try $0.startMigration() },
        AdminSubcommand(
            name: "status", abstract: "Show the phase and the lag. Exits with 1 if there is a problem."
        ) {
            try $0.migrationStatus()
        },
        AdminSubcommand(
            name: "verify", abstract: "Compare both sides while they run. Exits with 1 if they differ.",
            flags: [timeout]
        ) { try $0.requestOfMigration(isCutover: false) },
        AdminSubcommand(
            name: "fence",
            abstract:
                "Run on each machine of the source. At the cutover, it stops that server for good and reports its last write.",
            flags: [
                .option(
                    "server", .text,
                    "The name of this machine's server, if its address is translated or there are several."),
                .option(
                    "forward-to", .text,
                    "After the cutover, forward the server's clients to these HOST:PORT addresses of Synod."),
                .option(
                    "forward-from", .text,
                    "The HOST:PORT to forward. The default is the server's client port."),
            ]
        ) { _ in throw UsageError(message: "this program cannot fence a server") },
        AdminSubcommand(
            name: "cutover",
            abstract: "Check, verify, fence the source, copy its last writes, and accept writes here.",
            flags: [
                yes, timeout, dead, accept,
                .option(
                    "force", .bool,
                    "Skip the check and the verification, and take over even if the source cannot be reached or fenced."
                ),
                .option(
                    "keep-revisions", .bool,
                    "With --force: do not raise the revision, although the source may have issued later ones."
                ),
            ]
        ) { try $0.requestOfMigration(isCutover: true) },
        AdminSubcommand(
            name: "retire",
            abstract:
                "After a cutover from etcd: declare it stopped for good, so that its leases can expire.",
            flags: [yes]
        ) { try $0.retireSource() },
        AdminSubcommand(
            name: "abort",
            abstract: "Stop following and lift the source's fence. On a primary, detach its standby.",
            flags: [yes]
        ) { try $0.abortMigration() },
    ].map { (command: AdminSubcommand) in
        var command: AdminSubcommand = command
        command.program = "migrate"
        return command
    }

    /// They apply only when `start --from=synod` creates the `--data-dir` of a standby.
    static let standbyFlags: [ServerFlag] = [
        .option(
            "name", .text,
            "For a new standby: the name of its first member, whose --data-dir the command creates."),
        .option("initial-advertise-peer-urls", .text, "For a new standby: the peer URLs of that member."),
        .option(
            "backlog-bytes", .size,
            "For a new standby: how much the primary keeps for it while it is unreachable (default 536870912)."
        ),
    ]
}

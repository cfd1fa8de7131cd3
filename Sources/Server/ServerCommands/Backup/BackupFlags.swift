import CommandSupport
import ServerConfiguration

/// Where a backup is taken from.
let backupFlags: [ServerFlag] = [
    ServerFlag(
        name: "endpoint", section: .member, kind: .text, standard: "http://localhost:2379",
        help: """
            Client URL of a running member: http://HOST:PORT, https://HOST:PORT, HOST:PORT or unix://PATH.
            """,
        aliases: ["endpoints"]),
    ServerFlag(
        name: "cacert", section: .security, kind: .text, standard: "",
        help: """
            Path to the CA certificates (PEM) that verify the member's certificate. By default, the system's \
            CAs are trusted.
            """),
    ServerFlag(
        name: "cert", section: .security, kind: .text, standard: "",
        help: "Path to the client certificate (PEM) to present to the member."),
    ServerFlag(
        name: "key", section: .security, kind: .text, standard: "",
        help: "Path to the private key (PEM) for --cert, if the certificate file does not contain the key."),
    ServerFlag(
        name: "insecure-skip-tls-verify", section: .security, kind: .bool, standard: "false",
        help: "Do not verify the member's TLS certificate. This is insecure."),
    ServerFlag(
        name: "user", section: .security, kind: .text, standard: "",
        help: """
            Administrator to authenticate as: NAME, NAME:PASSWORD, or consul:SECRET_ID for a Consul token. \
            If no password is given, the command prompts for it.
            """),
    ServerFlag(
        name: "password", section: .security, kind: .text, standard: "",
        help: "Password for --user."),
    ServerFlag(
        name: "password-file", section: .security, kind: .text, standard: "",
        help: "Read the password for --user from this file."),
    ServerFlag(
        name: "data-dir", section: .member, kind: .text, standard: "",
        help: """
            Back up the running or stopped member that has this data directory on the local machine, instead \
            of connecting to --endpoint.
            """),
    ServerFlag(
        name: "wal-dir", section: .member, kind: .text, standard: "",
        help: "WAL directory of the member named by --data-dir, if the WAL is outside the data directory."),
    ServerFlag(
        name: "stale", section: .member, kind: .bool, standard: "false",
        help: """
            Save the member's data without asking a quorum. The backup may lack acknowledged writes. A stopped \
            member needs this flag, unless it is the only voter.
            """),
    ServerFlag(
        name: "ignore-checksums", section: .member, kind: .bool, standard: "false",
        help: """
            Back up the stopped member named by --data-dir even if its store does not match its checksum. The \
            backup may then contain wrong data. Use this only if no intact copy exists.
            """),
    ServerFlag(
        name: "before-slot", section: .member, kind: .unsigned, standard: "0",
        help:
            "Leave out the WAL entry at this slot and all later ones, to recover from an entry that crashes "
            + "members on replay. Requires the --data-dir of a stopped member."),
    BackupKeys.writingFlag,
]

/// The flags of `synod serve` that say who a member of a new cluster is.
let restoredMemberFlagNames: [String] = [
    "name", "data-dir", "initial-cluster", "initial-cluster-learners", "initial-cluster-token",
    "initial-advertise-peer-urls", "wal-dir",
]

/// They have the same environment variables as the flags of `synod serve`.
let restoreFlags: [ServerFlag] =
    serverFlags.filter { restoredMemberFlagNames.contains($0.name) } + [
        ServerFlag(
            name: "config-file", section: .member, kind: .text, standard: "",
            help: """
                Path to the configuration file that the restored member will start from. It supplies each flag of this \
                command that is not given.
                """),
        BackupKeys.readingFlag,
        ServerFlag(
            name: "zoo-cfg", section: .member, kind: .text, standard: "",
            help: """
                Path to the zoo.cfg that the restored member will start from. The member's name, directories \
                and cluster are read from this file, unless a flag gives them.
                """),
        ServerFlag(
            name: "data-log-dir", section: .member, kind: .text, standard: "",
            help: """
                Directory of the transaction logs (dataLogDir) when restoring from ZooKeeper, if the logs \
                are not stored with the snapshots.
                """),
        ServerFlag(
            name: "skip-hash-check", section: .member, kind: .bool, standard: "false",
            help: """
                Do not verify the checksum of an etcd snapshot. Required for a copy of etcd's member/snap/db \
                file, which has no checksum.
                """),
        ServerFlag(
            name: "keep-revisions", section: .member, kind: .bool, standard: "false",
            help: """
                Continue with the backup's revisions, zxids, indexes and sequence numbers, so that later ones are issued a second \
                time. Use it only for a migration that has lost no write. It is the default for a dataDir of ZooKeeper.
                """),
        ServerFlag(
            name: "bump-revision", section: .member, kind: .unsigned, standard: "0",
            help:
                "Add exactly this number to the backup's revision, as etcd does, in place of the command's default."
        ),
        ServerFlag(
            name: "mark-compacted", section: .member, kind: .bool, standard: "false",
            help:
                "With --bump-revision, mark all of etcd's earlier history as compacted, so that all watchers must read their keys again."
        ),
    ] + PointInTimeRestore.flags

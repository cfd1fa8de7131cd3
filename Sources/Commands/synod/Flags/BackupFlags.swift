import CommandSupport

/// Where a backup is taken from.
let backupFlags: [ServerFlag] = [
    ServerFlag(
        name: "endpoint", section: .member, kind: .text, standard: "http://localhost:2379",
        help: "Client URL of a running member: http://HOST:PORT, https://…, HOST:PORT or unix://NAME.",
        aliases: ["endpoints"]),
    ServerFlag(
        name: "cacert", section: .security, kind: .text, standard: "",
        help: "Who may vouch for the member over TLS, a file of PEM; otherwise those whom the system trusts."),
    ServerFlag(
        name: "cert", section: .security, kind: .text, standard: "",
        help: "Certificate to show to the member, a file of PEM."),
    ServerFlag(
        name: "key", section: .security, kind: .text, standard: "",
        help: "Its private key, where that is in another file."),
    ServerFlag(
        name: "insecure-skip-tls-verify", section: .security, kind: .bool, standard: "false",
        help: "Take any certificate for the member's."),
    ServerFlag(
        name: "user", section: .security, kind: .text, standard: "",
        help: "Name of an administrator, or NAME:PASSWORD; the password is asked for where it is not given."),
    ServerFlag(
        name: "password", section: .security, kind: .text, standard: "",
        help: "Password of the user."),
    ServerFlag(
        name: "data-dir", section: .member, kind: .text, standard: "",
        help: "Data directory of a member on this machine, whether it runs or not, instead of an endpoint."),
    ServerFlag(
        name: "wal-dir", section: .member, kind: .text, standard: "",
        help: "Where that member's log lies, if not in its data directory."),
    ServerFlag(
        name: "before-slot", section: .member, kind: .unsigned, standard: "0",
        help:
            "Leave out the WAL entry at this slot and all later ones, to recover from an entry that crashes "
            + "members on replay. Requires the --data-dir of a stopped member."),
]

/// What a member of a new cluster is to be told besides its backup: of the flags of `synod serve` those that say who it
/// is. They have the same environment variables.
let restoreFlags: [ServerFlag] =
    serverFlags.filter {
        [
            "name", "data-dir", "initial-cluster", "initial-cluster-learners", "initial-cluster-token",
            "initial-advertise-peer-urls", "wal-dir",
        ].contains($0.name)
    } + [
        ServerFlag(
            name: "zoo-cfg", section: .member, kind: .text, standard: "",
            help:
                "The zoo.cfg with which the member is started afterwards, in place of the flags that say who it is."
        ),
        ServerFlag(
            name: "data-log-dir", section: .member, kind: .text, standard: "",
            help: "Where the transaction logs of an Apache ZooKeeper lie, if not beside its snapshots."),
        ServerFlag(
            name: "skip-hash-check", section: .member, kind: .bool, standard: "false",
            help:
                "Take a snapshot of etcd without a checksum, such as the file of its store (member/snap/db)."),
        ServerFlag(
            name: "bump-revision", section: .member, kind: .unsigned, standard: "0",
            help: "Raise the revision of a snapshot of etcd by so much, above any that clients have seen."),
        ServerFlag(
            name: "mark-compacted", section: .member, kind: .bool, standard: "false",
            help: "Let nothing below that revision be read, so that watchers of before begin anew."),
    ]

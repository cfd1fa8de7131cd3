import CommandSupport

extension ServerFlag.Section {
    static let chubby = Self(title: "Chubby")
}

let chubbyFlags: [ServerFlag] = [
    ServerFlag(
        name: "listen-chubby", section: .chubby, kind: .text, standard: "127.0.0.1:2390",
        help: """
            Addresses to listen on for Chubby clients, as IP:PORT separated by commas. Empty turns the \
            listener off. Every voting member needs an address, because the leader is the cell's master. If \
            this flag is not set and the default port is in use, the server starts without it, unless --apis \
            lists chubby. The default does not apply under the name etcd or with a zoo.cfg.
            """,
        emptyMeansNone: true),
    ServerFlag(
        name: "advertise-chubby", section: .chubby, kind: .text, standard: "",
        help: """
            Address (HOST:PORT) to which other members redirect Chubby clients while this member is the \
            master. By default, the first address of --listen-chubby is used.
            """),
    ServerFlag(
        name: "chubby-cell", section: .chubby, kind: .text, standard: "local",
        help: """
            Name of the Chubby cell, as in /ls/NAME. The path /ls/local always refers to this cell too. Use \
            the same value on every member.
            """),
    ServerFlag(
        name: "chubby-lease", section: .chubby, kind: .duration, standard: "12s",
        help: """
            Duration of a Chubby session lease, from 1s to 10m. The master extends leases by this duration \
            for every 15,000 sessions, up to five times the setting.
            """),
    ServerFlag(
        name: "chubby-quota-nodes", section: .chubby, kind: .unsigned, standard: "100000",
        help: "Maximum number of Chubby files and directories created by one principal. 0 means no limit."),
    ServerFlag(
        name: "chubby-quota-bytes", section: .chubby, kind: .size, standard: "268435456",
        help: "Maximum total size in bytes of the Chubby files created by one principal. 0 means no limit."),
    ServerFlag(
        name: "chubby-administrator", section: .chubby, kind: .text, standard: "",
        help: """
            Chubby principal that bypasses all ACLs. If set, only this principal can list sessions. Requires \
            --chubby-ca-file.
            """),
    ServerFlag(
        name: "chubby-cert-file", section: .chubby, kind: .text, standard: "",
        help: """
            Path to the TLS certificate (PEM) for the Chubby API. If set, Chubby clients must use TLS. The \
            file is reloaded when it changes.
            """),
    ServerFlag(
        name: "chubby-key-file", section: .chubby, kind: .text, standard: "",
        help: "Path to the private key (PEM) for --chubby-cert-file."),
    ServerFlag(
        name: "chubby-ca-file", section: .chubby, kind: .text, standard: "",
        help: """
            Path to the CA certificates (PEM) that verify Chubby clients. If set, a client must present a \
            certificate, whose common name is its principal. Otherwise no client can set or pass \
            an ACL.
            """),
]

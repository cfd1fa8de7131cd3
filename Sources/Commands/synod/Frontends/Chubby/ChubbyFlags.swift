import CommandSupport

extension ServerFlag.Section {
    static let chubby = Self(title: "Chubby")
}

let chubbyFlags: [ServerFlag] = [
    ServerFlag(
        name: "listen-chubby", section: .chubby, kind: .text, standard: "127.0.0.1:2390",
        help:
            "Addresses for the cell's clients, HOST:PORT, separated by commas; empty for none. The standard one is passed over "
            + "where somebody else has it, and under the names of other servers. Every voter needs one, as the leader is the master.",
        emptyMeansNone: true),
    ServerFlag(
        name: "advertise-chubby", section: .chubby, kind: .text, standard: "",
        help:
            "HOST:PORT that other members name to clients while this one is the master. Without it, the first address listened on."
    ),
    ServerFlag(
        name: "chubby-cell", section: .chubby, kind: .text, standard: "local",
        help:
            "The cell's name in /ls/NAME; /ls/local always stands for it too. Every member must say the same."
    ),
    ServerFlag(
        name: "chubby-lease", section: .chubby, kind: .duration, standard: "12s",
        help:
            "How long a session lasts unrenewed. With each 15,000 sessions it grows by as much, to five times this at most."
    ),
    ServerFlag(
        name: "chubby-quota-nodes", section: .chubby, kind: .unsigned, standard: "100000",
        help: "How many files and directories one principal may have created; 0 for no limit."),
    ServerFlag(
        name: "chubby-quota-bytes", section: .chubby, kind: .unsigned, standard: "268435456",
        help: "How many bytes those files may have together; 0 for no limit."),
    ServerFlag(
        name: "chubby-administrator", section: .chubby, kind: .text, standard: "",
        help: "A principal that passes every access list, and is then the only one that may list sessions."),
    ServerFlag(
        name: "chubby-cert-file", section: .chubby, kind: .text, standard: "",
        help:
            "Path to a certificate; with it the cell's clients speak TLS. Files are read again when they change."
    ),
    ServerFlag(
        name: "chubby-key-file", section: .chubby, kind: .text, standard: "", help: "Path to its key."),
    ServerFlag(
        name: "chubby-ca-file", section: .chubby, kind: .text, standard: "",
        help:
            "Path to the authorities that sign clients' certificates. A client must have one then, and its common name is the "
            + "client's principal. Without this, a client is whoever it says."),
]

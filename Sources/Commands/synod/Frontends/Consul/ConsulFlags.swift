import CommandSupport

extension ServerFlag.Section {
    static let consul = Self(title: "Consul")
}

let consulFlags: [ServerFlag] = [
    ServerFlag(
        name: "listen-consul", section: .consul, kind: .text, standard: "127.0.0.1:8500",
        help:
            "Addresses for Consul's clients over HTTP, HOST:PORT or unix://PATH, separated by commas; empty for none. The standard one is "
            + "passed over where somebody else has it, and under the names of other servers.",
        emptyMeansNone: true),
    ServerFlag(
        name: "listen-consul-dns", section: .consul, kind: .text, standard: "127.0.0.1:8600",
        help: "Addresses for questions about names below consul., over UDP and TCP; the same holds for them.",
        emptyMeansNone: true),
    ServerFlag(
        name: "listen-consul-https", section: .consul, kind: .text, standard: "",
        help: "Addresses for Consul's clients over TLS, HOST:PORT, separated by commas."),
    ServerFlag(
        name: "consul-cert-file", section: .consul, kind: .text, standard: "",
        help: "Path to the certificate for them. Files are read anew when they change."),
    ServerFlag(
        name: "consul-key-file", section: .consul, kind: .text, standard: "", help: "Path to its key."),
    ServerFlag(
        name: "consul-ca-file", section: .consul, kind: .text, standard: "",
        help: "Path to the authorities that sign clients' certificates; a client over TLS must have one then."
    ),
    ServerFlag(
        name: "consul-datacenter", section: .consul, kind: .text, standard: "dc1",
        help: "What Consul's clients know this cluster as."),
    ServerFlag(
        name: "consul-recursors", section: .consul, kind: .text, standard: "",
        help:
            "Name servers to ask for names of other domains, ADDRESS or ADDRESS:PORT, separated by commas, in their order."
    ),
    ServerFlag(
        name: "consul-script-checks", section: .consul, kind: .choice(["off", "local", "on"]),
        standard: "off",
        help:
            "Whether checks may run programs, with the rights of the server: those that its configuration has (local), or also "
            + "those that clients register (on)."),
    ServerFlag(
        name: "consul-acl", section: .consul, kind: .choice(["off", "allow", "deny"]), standard: "off",
        help:
            "Whether Consul's clients need tokens, and what they may do where no rule says anything. Every member must say the "
            + "same."),
    ServerFlag(
        name: "consul-acl-token", section: .consul, kind: .text, standard: "",
        help:
            "A secret that may do everything, made where the cluster does not have it yet. Better given by the environment or "
            + "the configuration file, as others see a command line."),
    ServerFlag(
        name: "consul-acl-key-lists", section: .consul, kind: .bool, standard: "false",
        help: "Whether listing keys takes a right of its own, list."),
    ServerFlag(
        name: "consul-max-body-bytes", section: .consul, kind: .unsigned, standard: "524288",
        help:
            "Maximum size of a Consul request body, such as a KV value or a transaction, from 4096 to 8388608 bytes. "
            + "Use the same value on every member."),
]

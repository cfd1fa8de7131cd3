import CommandSupport

/// Certificates, users, and who may ask. What asks for protection that there is not is refused.
let securityFlags: [ServerFlag] = [
    ServerFlag(
        name: "peer-cert-file", section: .security, kind: .text, standard: "",
        help: "Path to this member's certificate, for the others. Files are read anew when they change."),
    ServerFlag(
        name: "peer-key-file", section: .security, kind: .text, standard: "",
        help: "Path to this member's key."),
    ServerFlag(
        name: "peer-client-cert-auth", section: .security, kind: .bool, standard: "false",
        help: "Ask other members for certificates."),
    ServerFlag(
        name: "peer-client-cert-file", section: .security, kind: .text, standard: "",
        help: "Certificate with which this member calls others, where it is another."),
    ServerFlag(
        name: "peer-client-key-file", section: .security, kind: .text, standard: "",
        help: "Key of that certificate."),
    ServerFlag(
        name: "peer-trusted-ca-file", section: .security, kind: .text, standard: "",
        help: "Path to the authorities that sign members' certificates; who calls must have one then."),
    ServerFlag(
        name: "peer-cert-allowed-cn", section: .security, kind: .text, standard: "",
        help: "Common names of which a member's certificate must have one, separated by commas."),
    ServerFlag(
        name: "peer-cert-allowed-hostname", section: .security, kind: .text, standard: "",
        help: "Host names of which a member's certificate must have one, separated by commas."),
    ServerFlag(
        name: "peer-auto-tls", section: .security, kind: .bool, standard: "false",
        help: "Encrypt between members with a certificate that each makes itself, at each start another."),
    ServerFlag(
        name: "peer-crl-file", section: .security, kind: .text, standard: "",
        help: "Path to a list of revoked certificates of members."),
    ServerFlag(
        name: "self-signed-cert-validity", section: .security, kind: .unsigned, standard: "1",
        help: "Years for which certificates that the server makes itself are valid."),
    ServerFlag(
        name: "peer-skip-client-san-verification", section: .security, kind: .bool, standard: "false",
        help: "Let other members call from addresses that their certificates do not name.",
        standing: .accepted(because: "they always may"),
        aliases: ["experimental-peer-skip-client-san-verification"]),
    ServerFlag(
        name: "cipher-suites", section: .security, kind: .text, standard: "",
        help: "Cipher suites before TLS 1.3, separated by commas; empty for those that are thought safe."),
    ServerFlag(
        name: "tls-min-version", section: .security, kind: .choice(["TLS1.2", "TLS1.3"]), standard: "TLS1.2",
        help: "Lowest TLS version."),
    ServerFlag(
        name: "tls-max-version", section: .security, kind: .choice(["", "TLS1.2", "TLS1.3"]), standard: "",
        help: "Highest TLS version; empty for the latest."),
]

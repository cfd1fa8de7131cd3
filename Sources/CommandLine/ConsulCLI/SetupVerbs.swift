import CommandSupport
import FileAccess
import Glibc
import TLS
import TextForms

/// `consul keygen` and `consul tls`, which need no agent.
enum SetupVerbs {
    private static let maxDays: Int = 36_500
    private static let domainFlag: ServerFlag = .option(
        "domain", .text, "DNS domain of the cluster. Default: consul.")

    static let all: [ConsulVerb] = [
        ConsulVerb(local: "keygen", abstract: "Print a random key for the encrypt setting.", flags: []) { _ in
            var text: [UInt8] = []
            Base64.encode((0..<32).map { _ in UInt8.random(in: 0 ... .max) }, into: &text)
            writeAll(text + [UInt8(ascii: "\n")], to: 1)
        },
        ConsulVerb(
            local: "tls ca create", abstract: "Create a CA certificate and its key in the current directory.",
            flags: [
                .option("days", .integer, "Days for which the CA is valid. Default: 1825."), domainFlag,
                .option(
                    "common-name", .text, "Common name of the CA. Default: Consul Agent CA and a number."),
                .option("name-constraint", .bool, "Let the CA sign only names in the domain, and localhost."),
                .option(
                    "additional-name-constraint", .text,
                    "Another domain that the CA may sign. Can be repeated."),
            ], body: createAuthority),
        ConsulVerb(
            local: "tls cert create", abstract: "Create a certificate and its key in the current directory.",
            flags: [
                .option("server", .bool, "Create a certificate for a server."),
                .option("client", .bool, "Create a certificate for a client agent."),
                .option("cli", .bool, "Create a certificate for the CLI."),
                .option("dc", .text, "Name of the datacenter. Default: dc1."), domainFlag,
                .option("node", .text, "With -server, also certify the name NODE.server.DATACENTER.DOMAIN."),
                .option("days", .integer, "Days for which the certificate is valid. Default: 365."),
                .option("ca", .text, "CA certificate. Default: DOMAIN-agent-ca.pem."),
                .option("key", .text, "Private key of the CA. Default: DOMAIN-agent-ca-key.pem."),
                .option(
                    "additional-dnsname", .text, "Another host name for the certificate. Can be repeated."),
                .option(
                    "additional-ipaddress", .text, "Another IP address for the certificate. Can be repeated."),
            ], body: createCertificate),
    ]

    private static func createAuthority(_ line: VerbLine) throws {
        let domain: String = line.text("domain") ?? "consul"
        let more: [String] = line.texts("additional-name-constraint")
        guard more.isEmpty || line.isTrue("name-constraint") else {
            throw UsageError(message: "-additional-name-constraint needs -name-constraint")
        }
        let stem: String = "\(domain)-agent-ca"
        guard isFree(stem) else { throw UsageError(message: "\(stem).pem or its key already exists.") }
        let authority = try IssuedCertificate(
            subject: ("CN", line.text("common-name") ?? "Consul Agent CA \(UInt64.random(in: 0 ... .max))"),
            .authority(domains: line.isTrue("name-constraint") ? [domain, "localhost"] + more : []),
            days: days(line, default: 1_825), issuer: nil)
        try save(authority, as: stem)
    }

    private static func createCertificate(_ line: VerbLine) throws {
        let roles: [String] = ["server", "client", "cli"].filter(line.isTrue)
        guard roles.count == 1 else {
            throw UsageError(message: "Use exactly one of -server, -client and -cli")
        }
        guard line.text("node") == nil || line.isTrue("server") else {
            throw UsageError(message: "-node needs -server")
        }
        let (datacenter, domain): (String, String) = (
            line.text("dc") ?? "dc1", line.text("domain") ?? "consul"
        )
        let name: String = "\(roles[0]).\(datacenter).\(domain)"
        var names: [String] = [name, "localhost"] + (line.isTrue("cli") ? [] : ["127.0.0.1"])
        names += line.texts("node").map { "\($0).\(name)" }
        names += line.texts("additional-dnsname") + line.texts("additional-ipaddress")
        let authority = IssuedCertificate(
            certificate: try ProcessInput.bytes(of: line.text("ca") ?? "\(domain)-agent-ca.pem"),
            key: try ProcessInput.bytes(of: line.text("key") ?? "\(domain)-agent-ca-key.pem"))
        let issued = try IssuedCertificate(
            subject: ("CN", name), .endpoint(names: names), days: days(line, default: 365), issuer: authority)
        let prefix: String = "\(datacenter)-\(roles[0])-\(domain)"
        var number: Int = 0
        while !isFree("\(prefix)-\(number)") { number += 1 }
        try save(issued, as: "\(prefix)-\(number)")
    }

    private static func days(_ line: VerbLine, default standard: Int) throws(UsageError) -> Int {
        try line.integer("days", in: 1...maxDays, default: standard)
    }

    private static func isFree(_ stem: String) -> Bool {
        access("\(stem).pem", F_OK) != 0 && access("\(stem)-key.pem", F_OK) != 0
    }

    private static func save(_ issued: IssuedCertificate, as stem: String) throws(UsageError) {
        let files: [(String, [UInt8], mode_t)] = [
            ("\(stem).pem", issued.certificate, 0o644), ("\(stem)-key.pem", issued.key, 0o600),
        ]
        for (path, bytes, mode) in files {
            do { try LocalFile.write(bytes, to: path, mode: mode, mustBeNew: true) } catch {
                throw UsageError(message: "cannot write \(path): \(error.reason)")
            }
            writeAll("==> Saved \(path)\n", to: 1)
        }
    }
}

import CommandSupport
import ConsulCLI
import ConsulDialect
import NIOCore
import TextForms

// The settings that servers and client agents read in the same way.
extension AgentConfiguration {
    private static let maxMetaPairs: Int = 64
    private static let maxMetaKeyBytes: Int = 128
    private static let maxMetaValueBytes: Int = 512

    /// The members of all blocks at a path, in their order.
    func members(_ path: String) -> [JSONValue.Member] {
        values(path).flatMap { Self.blockMembers($0) ?? [] }
    }

    /// The DNS domain, without a final dot.
    var domain: String {
        (nonEmptyText("domain") ?? "consul").lowercased().split(separator: ".").joined(separator: ".")
    }

    /// A path that ends with a slash names a directory.
    var logFile: String? { nonEmptyText("log_file").map { $0.hasSuffix("/") ? $0 + "consul.log" : $0 } }

    func nodeMeta() throws(UsageError) -> [String: String] {
        var meta: [String: String] = [:]
        for pair: JSONValue.Member in try block("node_meta") {
            guard pair.name.utf8.count <= Self.maxMetaKeyBytes, !pair.name.hasPrefix("consul-"),
                pair.name.wholeMatch(of: #/[A-Za-z0-9_-]+/#) != nil,
                let value: String = text("node_meta.\(pair.name)"), value.utf8.count <= Self.maxMetaValueBytes
            else {
                throw UsageError(
                    message: """
                        node_meta.\(pair.name) is invalid: a key has up to \(Self.maxMetaKeyBytes) letters, digits, - and _ \
                        and does not begin with consul-, and a value is a string of up to \(Self.maxMetaValueBytes) bytes
                        """)
            }
            meta[pair.name] = value
            guard meta.count <= Self.maxMetaPairs else {
                throw UsageError(message: "node_meta has more than \(Self.maxMetaPairs) pairs")
            }
        }
        return meta
    }

    func recursors() throws(UsageError) -> [RecursorAddress] {
        try texts("recursors").map { (text: String) throws(UsageError) -> RecursorAddress in
            guard let address = RecursorAddress(text) else {
                throw UsageError(message: "recursors: expected HOST or HOST:PORT, found \(text)")
            }
            return address
        }
    }

    func dnsSettings() throws(UsageError) -> DNSSettings {
        for key: String in ["domain", "alt_domain"] {
            guard let name: String = nonEmptyText(key) else { continue }
            guard name.utf8.count <= 200, name.wholeMatch(of: #/([A-Za-z0-9_-]{1,63}(\.|$))+/#) != nil else {
                throw invalid(key, "a DNS name of up to 200 characters")
            }
        }
        _ = (try block("dns_config"), try block("dns_config.soa"))
        var dns = DNSSettings(domain: domain, alternativeDomain: nonEmptyText("alt_domain"))
        for pair: JSONValue.Member in try block("dns_config.service_ttl") {
            guard let ttl: UInt32 = Self.ttl(pair.value.word) else {
                throw invalid("dns_config.service_ttl.\(pair.name)", Self.aDuration)
            }
            dns.serviceTTLs[pair.name.lowercased()] = ttl
        }
        try read("node_ttl", into: &dns.nodeTTL, Self.aDuration, Self.ttl)
        try read("recursor_timeout", into: &dns.recursorTimeout, "a duration from 1ms to 1m") { text in
            GoDuration.nanoseconds(text).flatMap { 1_000_000...60_000_000_000 ~= $0 ? .nanoseconds($0) : nil }
        }
        try read("only_passing", into: &dns.onlyPassing, "true or false") { Bool($0) }
        try read("enable_truncate", into: &dns.marksTruncation, "true or false") { Bool($0) }
        try read("enable_additional_node_meta_txt", into: &dns.addsNodeMeta, "true or false") { Bool($0) }
        try read("a_record_limit", into: &dns.addressLimit, "an integer from 0 to 65535") {
            UInt16($0).map { Int($0) }
        }
        try read("udp_answer_limit", into: &dns.udpAnswerLimit, "an integer from 1 to 65535") {
            UInt16($0).flatMap { $0 > 0 ? Int($0) : nil }
        }
        for (index, name) in ["refresh", "retry", "expire", "min_ttl"].enumerated() {
            try read("soa.\(name)", into: &dns.soaTimes[index], "a number of seconds") { UInt32($0) }
        }
        return dns
    }

    private static let aDuration: String = "a duration such as \"10s\""

    /// A TTL has 31 bits (RFC 2181, 8).
    private static func ttl(_ text: String) -> UInt32? {
        GoDuration.nanoseconds(text).flatMap { $0 < 0 ? nil : UInt32(Int32(clamping: $0 / 1_000_000_000)) }
    }

    private func read<Value>(
        _ name: String, into value: inout Value, _ expected: String, _ parse: (String) -> Value?
    )
        throws(UsageError)
    {
        let key: String = "dns_config.\(name)"
        guard values(key).contains(where: { $0 != .null }) else { return }
        guard let parsed: Value = text(key).flatMap(parse) else { throw invalid(key, expected) }
        value = parsed
    }

    private func block(_ key: String) throws(UsageError) -> [JSONValue.Member] {
        guard values(key).allSatisfy({ $0 == .null || Self.blockMembers($0) != nil }) else {
            throw invalid(key, "a block")
        }
        return members(key)
    }

    private func invalid(_ key: String, _ expected: String) -> UsageError {
        UsageError(message: "\(key) has an invalid value: expected \(expected)")
    }
}

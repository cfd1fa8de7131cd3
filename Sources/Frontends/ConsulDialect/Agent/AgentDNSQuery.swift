import DNS
import TextForms

/// A DNS query that a client agent sends to a server.
package struct AgentDNSQuery: Sendable {
    let packet: [UInt8]
    let isOverTCP: Bool
    /// Nil for those of the server.
    let settings: DNSSettings?

    package init(_ packet: [UInt8], isOverTCP: Bool, settings: DNSSettings?) {
        (self.packet, self.isOverTCP, self.settings) = (packet, isOverTCP, settings)
    }

    package var json: JSONValue {
        .object(["Query": .bytes(packet), "TCP": .flag(isOverTCP), "Settings": settings?.json ?? .null])
    }

    init(_ fields: RequestFields) throws(ConsulFault) {
        guard let bytes: [UInt8] = try? Base64.decode(try fields.text("Query") ?? ""),
            bytes.count <= Int(UInt16.max)
        else { throw ConsulFault(.badRequest, "Request decode failed: Query is not a DNS message in base64") }
        packet = bytes
        isOverTCP = fields.value["TCP"] == .flag(true)
        settings = try fields.all("Settings").last.map { (value: JSONValue) throws(ConsulFault) in
            try DNSSettings(RequestFields(value))
        }
    }

    /// Whether the response says that the catalog has no name for an address, which a recursor may know.
    package func isUnknownAddress(response: [UInt8]) -> Bool {
        response.count > 3 && response[3] & 15 == DomainAnswer.Code.noSuchName.rawValue
            && (try? DomainQuestion(packet))?.name.labels.last?.lowercased() == "arpa"
    }

    /// SERVFAIL, or nil if the query deserves no response.
    package var failure: [UInt8]? {
        do { return DomainAnswer(.failed).encoded(to: try DomainQuestion(packet), limit: 512) } catch {
            return DomainAnswer.refusal(error)
        }
    }
}

extension DNSSettings {
    fileprivate var json: JSONValue {
        .object([
            "Domain": .text(domainText), "AltDomain": alternativeDomainText.map { .text($0) } ?? .null,
            "NodeTTL": .number(nodeTTL),
            "ServiceTTLs": .members(serviceTTLs.map { .init(name: $0.key, value: .number($0.value)) }),
            "OnlyPassing": .flag(onlyPassing), "AddressLimit": .number(addressLimit),
            "UDPAnswerLimit": .number(udpAnswerLimit), "Truncate": .flag(marksTruncation),
            "NodeMeta": .flag(addsNodeMeta), "SOA": .list(soaTimes.map { .number($0) }),
        ])
    }

    fileprivate init(_ fields: RequestFields) throws(ConsulFault) {
        func number(_ value: JSONValue?) -> UInt32 {
            if case .number(let text)? = value { UInt32(text) ?? 0 } else { 0 }
        }
        func domain(_ name: String) throws(ConsulFault) -> String? {
            guard let text: String = try fields.text(name) else { return nil }
            let labels: [Substring] = text.split(separator: ".")
            guard text.utf8.count <= 201, !labels.isEmpty, labels.allSatisfy({ $0.utf8.count <= 63 }) else {
                throw ConsulFault(.badRequest, "Request decode failed: \(name) is not a DNS name")
            }
            return text
        }
        self.init(domain: try domain("Domain") ?? "consul", alternativeDomain: try domain("AltDomain"))
        nodeTTL = number(fields.value["NodeTTL"])
        if case .members(let ttls)? = fields.value["ServiceTTLs"] {
            for ttl in ttls { serviceTTLs[ttl.name] = number(ttl.value) }
        }
        (onlyPassing, addsNodeMeta) = (
            fields.value["OnlyPassing"] == .flag(true), fields.value["NodeMeta"] == .flag(true)
        )
        marksTruncation = fields.value["Truncate"] == .flag(true)
        addressLimit = Int(number(fields.value["AddressLimit"]))
        udpAnswerLimit = max(1, Int(number(fields.value["UDPAnswerLimit"])))
        if case let times = fields.all("SOA"), times.count == soaTimes.count { soaTimes = times.map(number) }
    }
}

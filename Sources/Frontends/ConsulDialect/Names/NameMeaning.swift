import DNS

/// What a name below the domain asks for.
enum NameMeaning: Equatable {
    case service(String, tag: String?)
    case node(String)
    /// One that is kept under this name.
    case query(String)
    /// An address, written in the name itself.
    case address([UInt8])
    case brokenAddress
    /// Who has this address.
    case owner([UInt8])
    case nothing
    /// Somebody else's.
    case foreign

    /// - Parameter datacenter: the one that there is; it may stand last.
    init(_ name: DomainName, datacenter: String, domain: DomainName = DomainName("consul")) {
        if let address = Self.reversedAddress(name) {
            self = .owner(address)
            return
        }
        guard var labels = name.labels(before: domain)?.map(DomainName.text(of:)) else {
            self = .foreign
            return
        }
        let kinds = ["service", "node", "addr", "query"]
        func isKind(_ label: String?) -> Bool { label.map { kinds.contains($0.lowercased()) } ?? false }
        // A node or a service may be called as the datacenter is: what stands behind a kind is one.
        let isRFC2782: Bool = labels.count == 3 && labels.prefix(2).allSatisfy { $0.hasPrefix("_") }
        if labels.count > 1, !isKind(labels.last), isRFC2782 || isKind(labels[labels.count - 2]) {
            guard labels.removeLast().lowercased() == datacenter.lowercased() else {
                self = .nothing
                return
            }
        }
        let kind = isKind(labels.last) ? labels.removeLast().lowercased() : ""
        // As in RFC 2782: `_web._tcp`, or a tag in place of the protocol.
        if ["", "service"].contains(kind), labels.count == 2, labels.allSatisfy({ $0.hasPrefix("_") }) {
            let tag = String(labels[1].dropFirst())
            self = .service(String(labels[0].dropFirst()), tag: tag.lowercased() == "tcp" ? nil : tag)
            return
        }
        guard let last = labels.last, !kind.isEmpty else {
            self = .nothing
            return
        }
        let before = labels.dropLast().joined(separator: ".")
        switch kind {
        case "service": self = .service(last, tag: before.isEmpty ? nil : before)
        case "query": self = .query((before.isEmpty ? "" : before + ".") + last)
        // A node may be called as its host is, with dots.
        case "node": self = .node((before.isEmpty ? "" : before + ".") + last)
        default: self = Self.bytes(last).map(NameMeaning.address) ?? .brokenAddress
        }
    }

    private static func bytes(_ digits: String) -> [UInt8]? {
        let values = digits.compactMap(\.hexDigitValue)
        guard values.count == digits.count, [8, 32].contains(values.count) else { return nil }
        return stride(from: 0, to: values.count, by: 2).map { UInt8(values[$0] << 4 | values[$0 + 1]) }
    }

    private static func reversedAddress(_ name: DomainName) -> [UInt8]? {
        if let labels = name.labels(before: DomainName("in-addr.arpa")) {
            let bytes = labels.reversed().compactMap { UInt8($0) }
            return bytes.count == 4 && labels.count == 4 ? bytes : []
        }
        guard let labels = name.labels(before: DomainName("ip6.arpa")) else { return nil }
        return bytes(labels.reversed().joined()) ?? []
    }
}

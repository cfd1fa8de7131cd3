/// Derives the name under which the other servers list this one, for a zoo.cfg that has `0.0.0.0` in its own line.
///
/// Container images and operators write such files. Member IDs derive from the peer URLs, so an ensemble does not form if
/// one server spells a name differently. A name is therefore derived only from a numbered series, such as a StatefulSet's.
enum SiblingHostName {
    /// Returns the first label of `hostName` followed by the domain of `others`, the hosts of the other servers.
    ///
    /// Returns nil unless they share a domain, and all first labels differ from this machine's in their digits alone.
    static func derive(hostName: String, others: [String]) -> String? {
        let own: (label: String, domain: String) = split(hostName)
        let series: String = own.label.filter { !$0.isNumber }
        guard series.contains(where: \.isLetter), let first: String = others.first else { return nil }
        let domain: String = split(first).domain
        let isSibling: Bool = others.map(split).allSatisfy { other in
            other.domain == domain && other.label != own.label
                && other.label.filter { !$0.isNumber } == series
        }
        return isSibling ? own.label + domain : nil
    }

    /// The domain is empty or begins with a dot.
    private static func split(_ host: String) -> (label: String, domain: String) {
        let dot: String.Index = host.firstIndex(of: ".") ?? host.endIndex
        return (String(host[..<dot]), String(host[dot...]))
    }
}

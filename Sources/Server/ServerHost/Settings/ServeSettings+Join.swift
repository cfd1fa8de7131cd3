import CommandSupport
import Runtime
import ServerConfiguration

extension ServeSettings {
    /// Reads `--join` and `--bootstrap-expect`. The advertised peer URLs must be known.
    mutating func takeJoin(_ values: FlagValues) throws(UsageError) {
        let entries: [String] = values.list("join").filter { !$0.isEmpty }
        let expected: Int = try values.number("bootstrap-expect")
        guard !entries.isEmpty || expected > 0 else { return }
        let flag: String = entries.isEmpty ? "--bootstrap-expect" : "--join"
        for other in ["initial-cluster", "discovery-srv"]
        where values.isGiven(other) && !values[other].isEmpty {
            throw UsageError(message: "\(flag) and --\(other) cannot be used together; remove one of them")
        }
        guard expected == 0 || server.clusterState == .new else {
            throw UsageError(
                message: "--bootstrap-expect and --initial-cluster-state=existing cannot be used together")
        }
        guard !server.name.isEmpty, server.name.utf8.allSatisfy({ $0 >= 0x20 }) else {
            throw UsageError(
                message: "\(flag) needs a --name that is not empty and has no control characters")
        }
        let advertised: [ServerURL] = try ServerURL.list(server.advertisePeerURLs.joined(separator: ","))
        let isKnown: Bool =
            values.isGiven("initial-advertise-peer-urls") || server.advertisePeerURLs == server.listenPeerURLs
        guard isKnown, let own = advertised.first,
            advertised.allSatisfy({ $0.port != 0 && !["0.0.0.0", "::"].contains($0.host) })
        else {
            throw UsageError(
                message: "\(flag) needs an address and port at which the other members reach this one; set "
                    + "--initial-advertise-peer-urls")
        }
        var urls: [String] = []
        for entry in entries { urls.append(try Self.joinURL(entry, own: own)) }
        server.join = JoinOptions(urls: urls, expected: expected)
    }

    /// Completes an entry with the scheme and port of this member's own peer URL.
    private static func joinURL(_ entry: String, own: ServerURL) throws(UsageError) -> String {
        var text: String = entry
        if !entry.contains("://") {
            let isBareIPv6: Bool = !entry.hasPrefix("[") && entry.count { $0 == ":" } > 1
            text = "\(own.scheme)://\(isBareIPv6 ? "[\(entry)]" : entry)"
        }
        if text.hasSuffix("]") || text.count(where: { $0 == ":" }) == 1 { text += ":\(own.port)" }
        guard let url = try? ServerURL(text), !url.host.isEmpty, url.port != 0,
            !url.host.contains(where: { $0.isWhitespace || $0 == "=" })
        else {
            throw UsageError(message: "--join: expected HOST, HOST:PORT or a peer URL, found \"\(entry)\"")
        }
        guard url.isEncrypted || !own.isEncrypted else {
            throw UsageError(
                message: "--join: \(entry) is not encrypted, but this member's peer URL uses https")
        }
        return url.text
    }
}

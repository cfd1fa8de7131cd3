import CommandSupport

/// A line `server.N=HOST:PORT:ELECTIONPORT[:ROLE][;[ADDRESS:]CLIENTPORT]` of a zoo.cfg.
struct EnsembleMember: Equatable {
    let number: Int
    /// It has no vote.
    var isObserver = false
    /// Where the other members reach it, as `http://HOST:PORT`; several where `|` parts them. Elections go there too.
    var peerURLs: [ServerURL] = []
    /// Of each of them, where the file names one.
    private var electionPorts: [UInt16?] = []
    /// Nil where the file says elsewhere, or nowhere, where clients are heard.
    var clientHost: String?
    var clientPort: UInt16?

    init(key: String, value: String) throws(UsageError) {
        func fail(_ reason: String) -> UsageError { UsageError(message: "\(key)=\(value): \(reason)") }
        guard let number = Int(key.dropFirst("server.".count)), number >= 0 else {
            throw fail("expected a number after \"server.\"")
        }
        self.number = number
        let halves = value.split(separator: ";", maxSplits: 1, omittingEmptySubsequences: false)
        for address in halves[0].split(separator: "|") {
            let (host, rest) = Self.host(trimmed(address)[...])
            var parts = rest.split(separator: ":", omittingEmptySubsequences: false).map { trimmed($0) }
            if parts.count > 1, let role = parts.last, UInt16(role) == nil {
                guard ["participant", "observer"].contains(role.lowercased()) else {
                    throw fail(
                        "expected HOST:PORT:ELECTIONPORT, optionally followed by :participant or :observer")
                }
                isObserver = role.lowercased() == "observer"
                parts.removeLast()
            }
            let electionPort = parts.count == 2 ? UInt16(parts[1]) : nil
            guard !host.isEmpty, let port = UInt16(parts[0]), parts.count == 1 || electionPort != nil else {
                throw fail("expected HOST:PORT:ELECTIONPORT")
            }
            peerURLs.append(ServerURL(host: host, port: port))
            electionPorts.append(electionPort)
        }
        guard !peerURLs.isEmpty else { throw fail("expected HOST:PORT:ELECTIONPORT") }
        guard halves.count > 1 else { return }
        let client = trimmed(halves[1])
        let colon = client.lastIndex(of: ":")
        clientHost = colon.map { ServerURL.unbracketed(String(client[..<$0])) }
        clientPort = UInt16(colon.map { client[client.index(after: $0)...] } ?? client[...])
        if clientPort == nil { throw fail("expected a client port after the semicolon") }
    }

    /// As Apache's servers write it. Clients are shown what it says of ports that this program itself does not need.
    var line: String {
        func text(_ url: ServerURL) -> Substring { url.text.dropFirst("http://".count) }
        let addresses = zip(peerURLs, electionPorts).map { "\(text($0)):\($1 ?? $0.port)" }
        let client = clientPort.map { ";\(text(ServerURL(host: clientHost ?? "0.0.0.0", port: $0)))" } ?? ""
        let role = isObserver ? "observer" : "participant"
        return "server.\(number)=\(addresses.joined(separator: "|")):\(role)\(client)"
    }

    /// The host, without the brackets of an IPv6 address, and what stands behind it and a colon.
    private static func host(_ text: Substring) -> (host: String, rest: Substring) {
        if text.first == "[", let end = text.firstIndex(of: "]") {
            return (String(text[..<end].dropFirst()), text[text.index(after: end)...].drop { $0 == ":" })
        }
        let colon = text.firstIndex(of: ":") ?? text.endIndex
        return (String(text[..<colon]), text[colon...].dropFirst())
    }

}

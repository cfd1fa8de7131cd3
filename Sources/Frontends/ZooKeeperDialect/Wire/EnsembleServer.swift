/// One server of an ensemble, in the words of Apache's configuration:
///
///     server.N=HOST:PORT:ELECTIONPORT[|HOST:PORT:ELECTIONPORT…][:ROLE][;[HOST:]CLIENTPORT]
struct EnsembleServer: Hashable {
    struct Address: Hashable {
        /// An address of IPv6 has its brackets.
        var host: String
        var port: Int
        var electionPort: Int
    }

    var number: Int64
    /// Where the others reach it.
    var addresses: [Address]
    var isObserver = false
    /// Where clients reach it, `HOST:PORT`; nil where nobody has said.
    var clientAddress: String?

    /// `http://HOST:PORT`
    var peerURLs: [String] { addresses.map { "http://\($0.host):\($0.port)" } }

    /// A `server.N` line has no scheme, so this ignores it.
    func isAt(_ urls: [String]) -> Bool {
        urls.map { $0.replacing("https://", with: "http://") }.sorted() == peerURLs.sorted()
    }

    /// Apache's parser refuses a server whose ports are equal, and with it the whole configuration.
    var hasElectionPorts: Bool { addresses.allSatisfy { $0.port != $0.electionPort } }

    /// Nobody listens for elections. Where no port for them is known it is as far from the other one as in Apache's examples.
    mutating func drawElectionPorts() {
        for index in addresses.indices where addresses[index].port == addresses[index].electionPort {
            let port = addresses[index].port
            addresses[index].electionPort = port + 1_000 <= 65_535 ? port + 1_000 : port - 1_000
        }
    }

    var line: String {
        let addresses = addresses.map { "\($0.host):\($0.port):\($0.electionPort)" }.joined(separator: "|")
        return "server.\(number)=\(addresses):\(isObserver ? "observer" : "participant")"
            + (clientAddress.map { ";\($0)" } ?? "")
    }
}

extension EnsembleServer {
    /// Throws `ZooKeeperError.badArguments` where that is no server, and what Apache's server says of a number that is none.
    init(line: Substring) throws(ZooKeeperError) {
        let halves = line.split(separator: "=", omittingEmptySubsequences: true)
        guard halves.count == 2 else { throw .badArguments }
        guard let number = Int64(halves[0].split(separator: ".").last ?? ""), number >= 0 else {
            throw .marshallingError
        }
        try self.init(number: number, specification: halves[1])
    }

    private init(number: Int64, specification: Substring) throws(ZooKeeperError) {
        self.number = number
        addresses = []
        let halves = specification.split(separator: ";", omittingEmptySubsequences: false)
        guard halves.count <= 2 else { throw .badArguments }
        for address in halves[0].split(separator: "|", omittingEmptySubsequences: false) {
            var parts = Self.parts(address)
            if parts.count == 4 {
                switch parts.removeLast().lowercased() {
                case "observer": isObserver = true
                case "participant": isObserver = false
                default: throw .badArguments
                }
            }
            guard parts.count == 3, !parts[0].isEmpty, let port = Self.port(parts[1]),
                let electionPort = Self.port(parts[2])
            else { throw .badArguments }
            addresses.append(Address(host: parts[0], port: port, electionPort: electionPort))
        }
        guard halves.count == 2 else { return }
        let client = Self.parts(halves[1])
        guard (1...2).contains(client.count), let port = Self.port(client[client.count - 1]) else {
            throw .badArguments
        }
        clientAddress = "\(client.count == 2 ? client[0] : "0.0.0.0"):\(port)"
    }

    private static func port(_ text: String) -> Int? {
        Int(text).flatMap { (0...65535).contains($0) ? $0 : nil }
    }

    /// At the colons, but for those within brackets.
    private static func parts(_ text: Substring) -> [String] {
        guard text.first == "[", let end = text.firstIndex(of: "]") else {
            return text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
        }
        let rest = text[text.index(after: end)...].drop { $0 == ":" }
        return [String(text[...end])]
            + (rest.isEmpty
                ? [] : rest.split(separator: ":", omittingEmptySubsequences: false).map(String.init))
    }

    /// Whether two servers would listen at one address, for whatever. Of what each machine calls by the same name nobody can
    /// tell.
    func collides(with other: EnsembleServer) -> Bool { !sockets.isDisjoint(with: other.sockets) }

    private var sockets: Set<String> {
        var sockets = clientAddress.map { [$0] } ?? []
        for address in addresses {
            sockets += ["\(address.host):\(address.port)", "\(address.host):\(address.electionPort)"]
        }
        return Set(
            sockets.filter { socket in
                !["0.0.0.0:", "127.", "localhost:", "[::]:", "[::1]:"].contains { socket.hasPrefix($0) }
            })
    }
}

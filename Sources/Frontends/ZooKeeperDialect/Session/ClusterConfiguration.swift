import Coordination

/// What `/zookeeper/config` says of the members, as Apache's servers write it: nothing where one stands alone.
///
/// Who the members are the cluster knows, and with whom they vote. The node holds what else was said of them when they were
/// taken in, and its last change is the version of the configuration; so whoever watches it hears of every change.
struct ClusterConfiguration {
    static let path = Array("/zookeeper/config".utf8)

    /// In ascending order of their numbers.
    let servers: [EnsembleServer]
    let version: Int64
    private let isEnsemble: Bool

    /// - Parameters:
    ///   - node: as it is stored.
    ///   - file: the servers in the operator's file, which alone names the ports of their elections.
    init(_ status: ServiceStatus, _ node: TreeNode?, file: [EnsembleServer] = []) {
        let known = Self.servers(in: node?.data ?? [])
        servers = MemberNumbers(status.members, known: known).all.map { number, member in
            let number = Int64(number)
            var server = EnsembleServer(
                number: number,
                addresses: member.peerAddresses.map {
                    .init(host: $0.host, port: $0.port, electionPort: $0.port)
                })
            // Others may have had its number before.
            let descriptions = (known + file).filter { $0.number == number && $0.peerURLs == server.peerURLs }
            if let description = descriptions.first(where: \.hasElectionPorts) ?? descriptions.first {
                server = description
            }
            server.drawElectionPorts()
            server.clientAddress = descriptions.lazy.compactMap(\.clientAddress).first
            server.isObserver = member.isLearner
            return server
        }
        isEnsemble = status.isEnsemble(file: file)
        version = max(1, node?.stat.modRevision ?? 0)
    }

    private static func servers(in text: [UInt8]) -> [EnsembleServer] {
        String(decoding: text, as: UTF8.self).split(separator: "\n").compactMap {
            try? EnsembleServer(line: $0)
        }
    }

    /// What the node is to hold.
    static func lines(_ servers: [EnsembleServer]) -> [UInt8] {
        Array(servers.sorted { $0.number < $1.number }.map { $0.line + "\n" }.joined().utf8)
    }

    var text: [UInt8] {
        guard isEnsemble, !servers.isEmpty else { return [] }
        return Self.lines(servers) + Array("version=\(String(version, radix: 16))".utf8)
    }

    /// Where there is one, the node has a version that no client can ask for.
    func show(in node: inout TreeNode) {
        let text = text
        guard !text.isEmpty else { return }
        node.data = text
        node.stat.dataCount = text.count
        node.stat.version = -1
    }

    /// Whoever changes the members says so at the end, and clients are to hear of that alone: only what is missing still some
    /// seconds later nobody else will say.
    struct Repair {
        enum Step: Hashable {
            case nothing, lookAgain
            case say([UInt8])
        }

        private var missing: [UInt8]?

        /// - Parameter missing: what the node lacks at this look.
        mutating func onLook(_ missing: [UInt8]?) -> Step {
            defer { self.missing = missing }
            guard let missing else { return .nothing }
            return missing == self.missing ? .say(missing) : .lookAgain
        }
    }

    /// What the node should hold and does not, where the members have changed since the cluster began: who changed them may
    /// have gone before it said so.
    static func missing(
        _ status: ServiceStatus, in tree: TreeReader, file: [EnsembleServer] = []
    ) throws -> [UInt8]? {
        guard status.configurationEpoch > 1, status.members.count > 1 else { return nil }
        let node = try tree.node(at: path)
        let lines = lines(ClusterConfiguration(status, node, file: file).servers)
        return lines == node?.data ? nil : lines
    }
}

extension ServiceStatus {
    /// Whether there are several members, or one that listens for others where the operator's file says.
    func isEnsemble(file: [EnsembleServer]) -> Bool {
        members.count > 1 || !file.isEmpty && members.contains { !ServiceMember.areUnreachable($0.peerURLs) }
    }
}

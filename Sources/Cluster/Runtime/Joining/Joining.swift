import Automata
import Member
import NIOCore
import NIOPosix

/// How a process with an empty directory finds its place in a cluster that runs.
///
/// ```
///   members                                   the process
///     │◀───────────────── who are you? ────────│   again and again
///     │ a roster without its address ─────────▶│
///   a client has the process taken in
///     │ a roster that gives it an id ─────────▶│   takes the id, names its disk, asks for the formation, and follows
/// ```
///
/// The id is the cluster's to give: under the address of a process that was removed another one may come back, and it is
/// never taken for the earlier one. Until it has an id the process writes nothing down and takes part in nothing.
package enum Joining {
    /// Who a process is in a cluster that runs.
    package struct Place: Hashable, Sendable {
        let clusterID: UInt64
        let own: ProcessID
        let members: [Identity.Member]
    }

    package enum Finding: Hashable, Sendable {
        case place(Place)
        /// The cluster runs, and none of its members has the addresses of this process.
        case unknownThere
        /// Nobody who could be asked belongs to a cluster that was formed.
        case nobody
    }

    /// Asks every other member that the options name, once. Blocks, for two seconds at most. Throws
    /// `ServerError.badOptions`.
    ///
    /// - Parameter unreached: is told in a sentence of each that could not be asked.
    package static func look(_ options: ServerOptions, unreached: (String) -> Void = { _ in }) throws
        -> Finding
    {
        let own: [String] = try options.advertisePeerURLs.map { try PeerURL($0).description }
        return finding(among: try rosters(options, unreached: unreached), at: own)
    }

    /// Whether a member with an empty directory has to join although its options describe a bootstrap. That is so when
    /// the cluster is running and has removed this initial member, or was restored from a backup, which gave it another
    /// ID. Blocks for two seconds at most. Throws `ServerError.badOptions`.
    package static func isRequired(_ options: ServerOptions) throws -> Bool {
        let identity: Identity = try Identity(options, owner: nil)
        let running: [Roster] = try rosters(options) { _ in }.filter { $0.epoch > 0 }
        if let latest = running.filter({ $0.clusterID == identity.clusterID }).max(by: { $0.epoch < $1.epoch }
        ) {
            return !latest.members.contains { $0.id == identity.memberID }
        }
        // A member ID is derived from the peer URLs and the token, so only a cluster that has this server uses it.
        return running.contains { $0.members.contains { $0.id == identity.memberID } }
    }

    private static func rosters(_ options: ServerOptions, unreached: (String) -> Void) throws -> [Roster] {
        let own = try options.advertisePeerURLs.map { try PeerURL($0).description }
        let others = try options.initialCluster.flatMap(\.peerURLs).map { try PeerURL($0) }
            .filter { !own.contains($0.description) }
        guard !others.isEmpty else {
            throw ServerError(
                .badOptions, "cannot join an existing cluster: --initial-cluster lists no other member")
        }
        let loops = MultiThreadedEventLoopGroup.singleton
        let asked = others.map {
            PeerInquiry.roster(asking: $0, by: options.peerEncryption, on: loops.next(), within: .seconds(2))
        }
        var rosters: [Roster] = []
        for (url, answer) in zip(others, asked) {
            do { rosters.append(try answer.wait()) } catch {
                unreached("cannot get the member list from \(url): \(reason(of: error))")
            }
        }
        return rosters
    }

    /// Who has been away knows less: the latest configuration counts.
    static func finding(among rosters: [Roster], at own: [String]) -> Finding {
        guard let latest = rosters.filter({ $0.epoch > 0 }).max(by: { $0.epoch < $1.epoch }) else {
            return .nobody
        }
        guard let member = latest.member(at: own) else { return .unknownThere }
        return .place(Place(clusterID: latest.clusterID, own: member.id, members: latest.members))
    }

    /// As long as `seconds` last. Throws `ServerError`.
    static func wait(_ options: ServerOptions, seconds: UInt64) throws -> Place {
        let deadline = MonotonicClock.now() + .seconds(seconds)
        while true {
            let finding = try look(options)
            if case .place(let place) = finding { return place }
            guard MonotonicClock.now() < deadline else {
                throw ServerError(
                    .failed,
                    finding == .nobody
                        ? "cannot join the existing cluster: no member in --initial-cluster "
                            + "returned the member list"
                        : "the existing cluster has no member with the peer URLs "
                            + options.advertisePeerURLs.joined(separator: ", "))
            }
            pause(.milliseconds(200))
        }
    }
}

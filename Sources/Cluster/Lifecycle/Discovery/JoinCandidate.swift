import Automata
import Member

/// A server with an empty data directory that wants to become a member.
package struct JoinCandidate: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// What a running cluster does with a candidate.
    package enum Verdict: Hashable, Sendable {
        case add
        /// The candidate takes over this member's ID: it was added before, or has lost its disk.
        case resume(ProcessID)
        /// The candidate may ask again.
        case postpone(String)
        case refuse(String)
    }

    package let name: String
    /// Sorted, and not empty.
    package let peerURLs: [String]

    package init(name: String, peerURLs: [String]) {
        self.name = name
        self.peerURLs = peerURLs.sorted()
    }

    package var description: String { "\"\(name)\" at \(peerURLs.joined(separator: ","))" }

    package static func < (first: JoinCandidate, second: JoinCandidate) -> Bool {
        ([first.name] + first.peerURLs).lexicographicallyPrecedes([second.name] + second.peerURLs)
    }

    /// Whether peers can reach it only over TLS.
    var requiresTLS: Bool { peerURLs.allSatisfy { $0.lowercased().hasPrefix("https:") } }

    func conflicts(with other: JoinCandidate) -> Bool {
        name == other.name || peerURLs.contains(where: other.peerURLs.contains)
    }

    /// - Parameters:
    ///   - members: the current members. One that was added and has never started has no name.
    ///   - running: the members that are known to be running.
    package func verdict(members: [Roster.Entry], running: [ProcessID]) -> Verdict {
        var own: ProcessID?
        for member in members {
            let other = JoinCandidate(name: member.name, peerURLs: member.peerURLs)
            guard conflicts(with: other) else { continue }
            guard AddressChange.haveSameAddresses(other.peerURLs, peerURLs),
                other.name == name || other.name.isEmpty
            else {
                let setting: String = other.name == name ? "name" : "peer URL"
                return .refuse(
                    "the cluster already has the member \(other). Choose another \(setting), or remove that "
                        + "member first")
            }
            own = member.id
        }
        guard let own else { return .add }
        guard !running.contains(own) else {
            return .postpone("the member \(self) is still running in another process")
        }
        return .resume(own)
    }
}

import Automata
import GroupCommunication

/// Gives notice of the members that hold up a group, once for each stall.
struct StallReporter {
    private static let threshold = TimeSpan.seconds(2)

    private let host: SocketHost
    private var reported: [ProcessID] = []

    init(_ host: SocketHost) { self.host = host }

    mutating func check(_ member: LastingMember) {
        var stalled = (member.view?.members ?? []).filter {
            $0 != host.me && member.stallTime(of: $0) >= Self.threshold
        }
        for other in stalled where !reported.contains(other) {
            host.settings.notice(
                "member \(host.label(of: other)) is holding up the group: it has not received pending "
                    + "multicasts for \(Self.threshold.wholeSeconds) s")
        }
        if let stall = member.stall, stall.duration >= Self.threshold {
            stalled.append(host.me)
            if !reported.contains(host.me) {
                host.settings.notice(
                    "this process (\(host.label(of: host.me))) makes no progress: \(cause(of: stall))")
            }
        }
        reported = stalled
    }

    func onTimedOut(_ stall: Stall, isLeaving: Bool) {
        let action = isLeaving ? "leaves the group and will rejoin" : "suspects \(sources(of: stall))"
        host.settings.notice(
            "this process (\(host.label(of: host.me))) made no progress for \(stall.duration.wholeSeconds) s, "
                + "so it \(action): \(cause(of: stall))")
    }

    func cause(of stall: Stall) -> String {
        let remedy = "although heartbeats do; check the MTU of the network path"
        return switch stall.cause {
        case .application: "the application does not read its events"
        case .network: "data from \(sources(of: stall)) does not arrive, \(remedy)"
        case .stateTransfer where stall.sources.isEmpty: "no member provides the state"
        case .stateTransfer: "the state from \(sources(of: stall)) does not arrive, \(remedy)"
        case .disk: "a write to the state directory does not finish"
        case .viewChange: "the decision on the next view does not arrive, \(remedy)"
        }
    }

    private func sources(of stall: Stall) -> String { stall.sources.map(host.label).joined(separator: ", ") }
}

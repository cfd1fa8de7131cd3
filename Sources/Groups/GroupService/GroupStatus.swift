import GRPC
import GroupProtobuf
import Hosting
import NIOCore
import NIOPosix
import TextForms

/// The client and the text of `synod group status`.
package enum GroupStatus {
    /// Throws `GRPCStatus`, or the system's error if the sidecar does not respond.
    package static func fetch(_ group: String, at address: HostAddress) throws -> String {
        let answer = try GRPCRequest.ask(
            try WireStatusRequest.with { $0.group = group }.serializedBytes(),
            of: "/synod.group.v1.Group/Status",
            host: address.host, port: address.port, on: MultiThreadedEventLoopGroup.singleton.next(),
            within: .seconds(10), encrypt: nil
        ).wait()
        guard answer.status.code == .ok else { throw answer.status }
        guard answer.message.count < 64 << 10,
            let response = try? WireStatusResponse(serializedBytes: answer.message)
        else {
            throw GRPCStatus(
                .resourceExhausted, "the response is malformed or exceeds 64 KiB; name one group")
        }
        guard !response.memberships.isEmpty else { return "This sidecar hosts no group members." }
        return response.memberships.map(text).joined(separator: "\n\n")
    }

    /// Escapes control characters, because names come from other processes.
    package static func printable(_ text: String) -> String {
        text.unicodeScalars.map {
            $0.properties.generalCategory == .control ? $0.escaped(asASCII: true) : String($0)
        }.joined()
    }

    static func text(_ status: WireMembershipStatus) -> String {
        let stalled = status.members.filter { $0.stalledSeconds > 0 }.map(\.name).joined(separator: ", ")
        let condition =
            status.waiting
            ? (status.waitingReason.isEmpty ? "blocked without a majority" : status.waitingReason)
            : stalled.isEmpty ? "running" : "held up by \(stalled)"
        let summary = status.view == 0 ? "waiting to rejoin" : "view \(status.view), \(condition)"
        let rows =
            [["MEMBER", "LAG", "STATUS"]]
            + status.members.map { [printable($0.name), "\($0.lag)", self.condition(of: $0)] }
        let title = "Group \(status.group), seen by \(status.members.first?.name ?? ""): \(summary)"
        return ([title] + TextTable.lines(rows)).map(printable).joined(separator: "\n")
    }

    private static func condition(of member: WireMemberStatus) -> String {
        guard member.stalledSeconds > 0 else { return member.lacksState ? "waiting for the state" : "ok" }
        return "stalled for \(member.stalledSeconds) s"
            + (member.stallCause.isEmpty ? "" : ": \(member.stallCause)")
    }
}

extension WireMembershipStatus {
    init(_ numbers: GroupNumbers, of member: String, in group: String) {
        self.init()
        (self.group, view, waiting) = (group, numbers.view, numbers.isWaiting)
        waitingReason = numbers.waitingReason ?? ""
        var own = WireMemberStatus()
        (own.name, own.lacksState) = (member, !numbers.hasState)
        (own.stalledSeconds, own.stallCause) = (
            UInt64(numbers.stallTime.wholeSeconds), numbers.stallCause ?? ""
        )
        members = [own]
        for lag in numbers.lags {
            var peer = WireMemberStatus()
            (peer.name, peer.lacksState) = (lag.member, !lag.hasState)
            (peer.lag, peer.stalledSeconds) = (lag.multicasts, UInt64(lag.stallTime.wholeSeconds))
            members.append(peer)
        }
    }
}

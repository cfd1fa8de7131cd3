import Coordination
import TextForms

/// What the admin server says of the members. There is one port between them, which stands for elections as well.
struct QuorumView {
    private let report: ServerReport
    private let clientPort: Int
    private let members: MemberNumbers

    init(_ report: ServerReport, _ settings: ZooKeeperSettings, _ desk: OperatorDesk) {
        self.report = report
        clientPort = desk.installation.clientPort
        members = MemberNumbers(report.status.members)
    }

    func fields(of command: AdminCommand) -> AdminAnswer.Fields {
        switch command {
        case .leader: leader
        case .votingView: [("current_config", .object(report.role == .standalone ? [] : voters))]
        case .zabState: ownState
        case .observers:
            [
                ("synced_observers", .number(Int64(observers.count))), ("observers", .list(observers)),
            ]
        default: []
        }
    }

    /// Those to which this process is connected.
    private var observers: [JSONValue] {
        members.all.filter { $0.member.isLearner && report.status.reachedMembers.contains($0.member.id) }.map
        {
            .object([
                ("remote_socket_address", Self.text($0.member.peerAddress)),
                ("sid", .number(Int64($0.number))),
            ])
        }
    }

    private var leader: AdminAnswer.Fields {
        let leader = members.all.first { $0.member.id == report.status.leaderID }
        return [
            ("is_leader", .flag(report.role == .leader)), ("leader_id", .number(Int64(leader?.number ?? 0))),
            ("leader_ip", .text(leader?.member.peerAddress.host ?? "")),
        ]
    }

    private static func text(_ address: (host: String, port: Int)) -> JSONValue {
        .text("\(address.host):\(address.port)")
    }

    private var voters: AdminAnswer.Fields {
        members.all.filter { !$0.member.isLearner }.map { number, member in
            let address = Self.text(member.peerAddress)
            let isOwn = member.id == report.status.memberID
            return (
                "\(number)",
                .object([
                    ("server_addresses", .list([address])), ("election_addresses", .list([address])),
                    ("client_address", .text(isOwn ? "\(member.peerAddress.host):\(clientPort)" : "")),
                    ("learner_type", .text("participant")),
                ])
            )
        }
    }

    private var ownState: AdminAnswer.Fields {
        guard report.role != .standalone, report.isServing,
            let own = members.all.first(where: { $0.member.id == report.status.memberID })
        else { return [("voting", .flag(false)), ("zabstate", .text(""))] }
        let (host, port) = own.member.peerAddress
        let address = Self.text((host, port))
        // How Apache's servers show a list of addresses, of which there is one here.
        let addresses = JSONValue.object([
            ("empty", .flag(false)), ("all_addresses", .list([address])),
            ("all_reachable_addresses", .list([address])),
            ("one", address), ("reachable_address", address),
            ("wildcard_addresses", .list([.text("0.0.0.0:\(port)")])),
            ("all_ports", .list([.number(Int64(port))])), ("all_host_strings", .list([.text(host)])),
            ("all_reachable_addresses_or_all", .list([address])), ("reachable_or_one", address),
        ])
        let revision = report.store.revision
        return [
            ("myid", .number(Int64(own.number))), ("is_leader", .flag(report.role == .leader)),
            ("quorum_address", addresses), ("election_address", addresses),
            ("client_address", .text("\(host):\(clientPort)")), ("voting", .flag(!report.status.isLearner)),
            ("last_zxid", .text(JavaForms.hex(revision))), ("zab_epoch", .number(revision >> 32)),
            ("zab_counter", .number(revision & 0xffff_ffff)), ("zabstate", .text("broadcast")),
        ]
    }
}

import Automata
import Coordination
import Testing

@testable import ConsulGossip
@testable import Serf

@Suite("The gossip pool") struct GossipPoolTests {
    private func member(_ name: String, port: UInt8 = 1, _ tags: [String: String] = [:]) -> SerfMember {
        SerfMember(name: name, address: SerfAddress(bytes: [10, 0, 0, 1, 0, port]), tags: tags)
    }

    @Test("gossip changes only the nodes of HashiCorp's agents")
    func reconciliation() {
        let rows: [(SerfMember.Status?, owner: String, seconds: UInt64, expected: String)] = [
            (.alive, "gossip", 0, ""), (.alive, "snapshot", 0, "passing"), (.alive, "agent", 0, ""),
            (.failed, "gossip", 0, "critical"), (.failed, "snapshot", 0, "critical"),
            (.failed, "agent", 0, ""),
            (.left, "gossip", 0, "removed"), (.left, "agent", 0, ""), (.left, "external", 0, ""),
            (.leaving, "gossip", 0, ""),
            (nil, "gossip", 59, ""), (nil, "gossip", 60, "critical"), (nil, "gossip", 99, "removed"),
            (nil, "snapshot", 99, ""),
        ]
        for (status, owner, seconds, expected) in rows {
            var check = CatalogCheck(id: "serfHealth")
            (check.status, check.probe, check.span) = ("passing", owner, owner == "snapshot" ? 1 : 0)
            var node = NodeReconciliation(
                name: "a", node: CatalogNode(name: "a", address: "10.0.0.1"), check: check)
            if let status {
                node.member = member("a")
                node.member?.status = status
            }
            let found =
                switch node.registration
                    ?? node.invalidation(unknownFor: .seconds(seconds), retention: .seconds(99))
                {
                case .register(let registration): registration.checks[0].status
                case .updateCheck(_, _, let status, _): status
                case .deregister: "removed"
                default: ""
                }
            #expect(found == expected, "\(String(describing: status)), \(owner), \(seconds)")
        }
    }

    @Test("a pool with another cluster's server or a duplicate ID is refused")
    func admission() {
        let own = member("own", ["id": "1"])
        let admission = PoolAdmission(
            datacenter: "d", cluster: "c", ownAddresses: ["own": own.address], fencedIDs: ["f"])
        let rows: [(port: UInt8, [String: String], isRefused: Bool)] = [
            (2, [:], true), (1, [:], false), (2, ["synod_cluster": "c"], false),
            (2, ["synod_cluster": "x"], true),
            (2, ["id": "f"], false), (2, ["role": "node"], false), (2, ["role": "node", "id": "1"], true),
            (2, ["role": "node", "id": "\n"], true),
        ]
        for (port, tags, isRefused) in rows {
            let other = member(
                "b", port: port, tags.merging(["role": "consul", "dc": "d"]) { given, _ in given })
            #expect((admission.objection(toMerging: [other], with: [own]) != nil) == isRefused, "\(tags)")
        }
    }

    @Test("a recovered cluster takes the pool from its predecessor, and shares it with no other formation")
    func formations() {
        func server(_ tags: [String: String]) -> SerfMember {
            member("b", port: 2, tags.merging(["role": "consul", "dc": "d"]) { given, _ in given })
        }
        let former = PoolAdmission(datacenter: "d", cluster: "c", formation: "1")
        var recovered = PoolAdmission(datacenter: "d", cluster: "c", formation: "2", predecessors: ["1"])
        let copy = PoolAdmission(datacenter: "d", cluster: "c", formation: "3")
        #expect(recovered.isReplaced(server(former.tags)) && former.isSuccessor(server(recovered.tags)))
        #expect(recovered.foreignServer(among: [server(former.tags), server(recovered.tags)]) == nil)
        for (own, other) in [(former, recovered), (former, copy), (copy, former), (recovered, copy)] {
            #expect(own.foreignServer(among: [server(other.tags)]) != nil)
        }

        let earlierRelease: SerfMember = server(["synod_cluster": "c"])
        #expect(former.isOwnServer(earlierRelease) && !recovered.isOwnServer(earlierRelease))
        recovered.memberNames = ["b"]
        #expect(recovered.isOwnServer(earlierRelease))
    }

    @Test("a failed member counts as left after the reconnect timeout, and is then forgotten")
    func reaping() {
        var list = MemberList()
        list.onAlive(member("a").node)
        list.onGone("a", hasLeft: false, at: .zero)
        let statuses = [9 as UInt64, 10, 310].map {
            list.reap(at: .zero + .seconds($0), reconnectTimeout: .seconds(10))
            return list.members["a"]?.status
        }
        #expect(statuses == [.failed, .left, nil])
    }

    @Test("a member that catches up delivers only the events that the catalog could still recognize")
    func oldEvents() throws {
        var ahead = try SerfNode(SerfSettings(member("a")), seed: 1, at: .zero)
        var behind = try SerfNode(SerfSettings(member("b", port: 2)), seed: 2, at: .zero)
        behind.merge(ahead.state(isJoin: true))
        for number in 1...300 { ahead.fire(UserEvent(name: "\(number)", payload: [])) }
        behind.merge(ahead.state(isJoin: false))
        let names = behind.outputs.compactMap { if case .deliver(let event) = $0 { event.name } else { nil } }
        #expect(names == (173...300).map { "\($0)" })
    }

    @Test("packets and streams open only with the sender's key and label, also byte by byte")
    func envelopes() throws {
        let sides = try [(0, ""), (0, "x"), (16, ""), (16, "x"), (24, "x"), (32, "y")].map { size, label in
            var side = GossipEncryption()
            side.keyring = try Keyring(size == 0 ? [] : [[UInt8](repeating: 7, count: size)])
            side.label = Array(label.utf8)
            return side
        }
        let state = StreamMessage.state(
            try SerfNode(SerfSettings(member("a")), seed: 1, at: .zero).state(isJoin: true))
        for (from, sender) in sides.enumerated() {
            for (to, receiver) in sides.enumerated() {
                var reader = StreamReader(receiver, isAccepted: true)
                let stream = sender.labelHeader + sender.sealStream(state.encoded)
                let hasStream = (try? stream.compactMap { try reader.add([$0]) }) == [state]
                let hasPacket = (try? receiver.openPacket(sender.sealPacket([8, 1])[...])) == [8, 1]
                #expect([hasStream, hasPacket] == [from == to, from == to], "\(from) to \(to)")
            }
        }
    }

    @Test("sizes above the limits are refused before their data arrives")
    func limits() {
        let headers = [(10_001, 0), (0, 9 << 20)].map {
            MemberlistType.pushPull.message(["Nodes": .integer($0), "UserStateLen": .integer($1)])
        }
        for header in headers + [[10, 1, 0, 0, 0]] {
            var reader = StreamReader(GossipEncryption(), isAccepted: true)
            #expect(throws: SerfError.self) { try reader.add(header) }
        }
        let expansions = [3, 2].map { try? LZW.decompress([8, 4, 6, 4], maxBytes: $0) }
        #expect(expansions == [[8, 8, 8], nil])
    }
}

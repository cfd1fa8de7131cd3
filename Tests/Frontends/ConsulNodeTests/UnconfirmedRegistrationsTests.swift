import ConsulWire
import Coordination
import Testing

@testable import ConsulNode

@Suite("Undoing refused registrations") struct UnconfirmedRegistrationsTests {
    private struct Agent {
        var local = LocalState()
        var unconfirmed = UnconfirmedRegistrations()

        var port: Int64? { local.services[ItemKey("web")]?.value.port }
        var check: LocalState.Check? { local.checks[ItemKey("ttl")] }

        mutating func register(port: Int64, at time: Int64 = 0) -> UInt64 {
            var (service, check) = (CatalogService(id: "web", name: "web"), CatalogCheck(id: "ttl"))
            (service.port, check.serviceID, check.span) = (port, "web", UInt64(port))
            let request: UInt64 = unconfirmed.begin([.register(service, [check])], in: local)
            local.apply(.register(service, [check]), from: LocalState.Origin(source: .api), at: time)
            return request
        }

        mutating func end(_ request: UInt64, isAccepted: Bool) {
            guard !isAccepted else { return unconfirmed.confirm(request) }
            for reversal in unconfirmed.undo(request, in: local) {
                local.apply(reversal.change, from: reversal.origin, at: reversal.time ?? 0)
            }
        }
    }

    @Test(
        "overlapping requests leave the latest accepted registration, in whichever order they end",
        arguments: [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]], 0..<8)
    func overlapping(order: [Int], acceptedBits: Int) {
        var agent = Agent()
        let requests: [UInt64] = (1...3).map { agent.register(port: $0) }
        let accepted: [Int] = (0..<3).filter { acceptedBits >> $0 & 1 == 1 }
        for index in order { agent.end(requests[index], isAccepted: accepted.contains(index)) }
        #expect(agent.port == accepted.last.map { Int64($0 + 1) })
        #expect(agent.check?.value.span == accepted.last.map { UInt64($0 + 1) })
    }

    @Test(
        "a refused registration does not renew a TTL, but an update during it does", arguments: [false, true])
    func timeToLive(isUpdated: Bool) {
        var agent = Agent()
        let first: UInt64 = agent.register(port: 1, at: 10)
        agent.end(first, isAccepted: true)
        let second: UInt64 = agent.register(port: 2, at: 20)
        if isUpdated {
            agent.local.apply(
                .update(check: "ttl", status: "warning", output: ""), from: LocalState.Origin(source: .api),
                at: 30)
        }
        agent.end(second, isAccepted: false)
        #expect(agent.check?.value.span == 1 && agent.check?.updatedAt == (isUpdated ? 30 : 10))
        #expect((agent.check?.value.status == "warning") == isUpdated)
    }
}

import ConsulWire
import Coordination
import Testing

@testable import ConsulAgent

@Suite("The cluster of a client agent") struct ClusterPinTests {
    private func cluster(
        _ nonce: UInt64, replacing predecessors: [UInt64] = [], standby: UInt64? = nil,
        primary: UInt64? = nil, isPromoted: Bool = false
    ) -> ClusterFormation {
        var formation = ClusterFormation(nonce: nonce, isDeliberate: nonce > 1, predecessors: predecessors)
        formation.links.standby = standby
        formation.links.primary = primary
        formation.links.isPromoted = isPromoted
        return formation
    }

    /// The verdicts on these responses, with so many rounds of silence before each.
    private func verdicts(_ responses: [ClusterFormation], silence: Int = 0) -> [ClusterPin.Verdict] {
        var pin = ClusterPin(nonce: nil)
        return responses.map { (formation: ClusterFormation) in
            for _ in 0..<silence { pin.onRound() }
            return pin.onResponse(from: formation, hasLeader: true)
        }
    }

    @Test("an agent follows a recovery at once, and never goes back")
    func recovery() {
        let responses: [ClusterFormation] = [cluster(1), cluster(2, replacing: [1]), cluster(1)]
        #expect(verdicts(responses) == [.own, .followed, .foreign])
        #expect(verdicts(responses, silence: 10) == [.own, .followed, .foreign])
    }

    @Test("an agent uses a standby only after its promotion, also if it has found the standby first")
    func promotion() {
        let (primary, standby) = (cluster(1, standby: 7), cluster(2, primary: 7))
        let promoted: ClusterFormation = cluster(2, primary: 7, isPromoted: true)
        let detached: ClusterFormation = cluster(3, primary: 6, isPromoted: true)
        #expect(verdicts([standby, primary, standby, detached]) == [.own, .followed, .foreign, .foreign])
        #expect(verdicts([primary, promoted, standby, primary]) == [.own, .followed, .own, .foreign])
    }

    @Test("an agent moves to a restored copy only when its own servers are silent")
    func restoredCopy() {
        var pin = ClusterPin(nonce: 1)
        for _ in 0..<10 {
            pin.onRound()
            _ = pin.onResponse(from: cluster(1), hasLeader: false)
        }
        let verdict: ClusterPin.Verdict = pin.onResponse(from: cluster(2), hasLeader: true)
        #expect(verdict == .foreign)
        #expect(verdicts([cluster(1), cluster(2)], silence: 5) == [.own, .switched])
    }
}

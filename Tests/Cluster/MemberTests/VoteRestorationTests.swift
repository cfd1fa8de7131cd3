import Automata
import Coordination
import Paxos
import Testing

@testable import Member
@testable import Replica

@Suite("Restoring votes") struct VoteRestorationTests {
    @Test("a leader restores a vote only if that is enabled", arguments: [true, false])
    func conditions(isEnabled: Bool) throws {
        var desk = try MemberDesk(voters: [1, 2, 3]) { $0.restoresVotes = isEnabled }
        let (intact, wiped) = (ProcessID(2), ProcessID(3))
        desk.tell(.reached([intact, wiped]))
        var peers = [intact, wiped].map { process in
            var settings = Replica.Settings(process: process)
            settings.disk = process == wiped ? DiskID(33) : nil
            let recovered = ReplicaDurableState(storedUpTo: .zero, desk.member.replica.configuration)
            return (replica: Replica(settings: settings, recovered: recovered), records: UInt64(0))
        }
        func step(_ index: Int, _ input: ReplicaInput) {
            var outputs: [ReplicaOutput] = []
            peers[index].replica.step(input, at: desk.now, into: &outputs)
            for output in outputs {
                if case .persist = output { peers[index].records += 1 }
                if case .send(let message, ProcessID(1), _) = output {
                    desk.tell(.received(.replica(message), from: peers[index].replica.settings.process))
                }
            }
        }
        func exchange() {
            while !desk.sent.isEmpty {
                let (message, receiver) = desk.sent.removeFirst()
                guard case .replica(let message) = message else { continue }
                step(receiver == intact ? 0 : 1, .received(message, from: ProcessID(1)))
            }
        }
        for index in peers.indices { step(index, .start) }
        desk.pass(.seconds(5))
        desk.tell(.timerFired(.election))
        for _ in 0..<5 {
            exchange()
            desk.tell(.timerFired(.heartbeat))
            exchange()
            desk.beat()
        }
        #expect(desk.member.replica.isLeader)
        #expect(peers[1].replica.takesPart == isEnabled)
    }
}

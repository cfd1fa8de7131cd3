import Automata
import Coordination
import Testing

@testable import Member

@Suite("A member of a cluster that has handed over to its standby") struct ReadOnlyClusterTests {
    @Test("it neither renews nor expires a lease, and gives the lease its full time when the fence is lifted")
    func leases() throws {
        var desk = try MemberDesk()
        try desk.write()
        func propose(_ command: Command) throws {
            desk.ask(.command(command))
            try desk.write()
        }
        func leases(after seconds: Int) throws -> Int {
            for _ in 0..<seconds {
                desk.pass(.seconds(1))
                desk.tell(.timerFired(.heartbeat))
                desk.beat()
                try desk.write()
            }
            return desk.member.glance.leases
        }
        var attach = MigrationCommand(.attach)
        attach.slot.limitBytes = .max
        try propose(LedgerCommand.grantLease(LeaseID(1), seconds: 5).command)
        try propose(attach.command)
        try propose(MigrationCommand(.fence, number: 1).command)
        #expect(try leases(after: 20) == 1)
        for request: ServiceRequest in [.renewLease(LeaseID(1)), .linearizableRead] {
            desk.answers = []
            desk.ask(request)
            #expect(throws: ServiceError.readOnly) { try desk.answers.first?.result.get() }
        }

        try propose(MigrationCommand(.release, number: 1).command)
        #expect(try leases(after: 4) == 1)
        #expect(try leases(after: 4) == 0)
    }
}

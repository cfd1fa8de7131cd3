import Coordination
import EtcdProtobuf
import Foundation
import Testing

@testable import EtcdDialect

@Suite("The key of a failed Lock") struct QueueEntryTests {
    private let harness = EndpointHarness()

    private func lock() throws -> EtcdCall {
        let call: EtcdCall = try #require(harness.open(.lock).0)
        try harness.send(EtcdLockRequest.with { ($0.name, $0.lease) = (Data("l".utf8), 1) }, to: call)
        return call
    }

    private func answer(_ result: Result<ServiceAnswer, ServiceError>) throws {
        harness.deliver([.answer(token: try #require(harness.port.submitted.last).token, result)])
    }

    private var commands: Int {
        harness.port.submitted.count { if case .command = $0.request { true } else { false } }
    }

    @Test("it is not written without a quorum")
    func withoutQuorum() throws {
        let call: EtcdCall = try lock()
        try answer(.failure(.timedOut))
        #expect(call.isOver && commands == 0)
    }

    @Test("its withdrawal waits for the outcome of the write, and is repeated until the member stops")
    func repeated() throws {
        let call: EtcdCall = try lock()
        try answer(.success(.ready))
        call.cancelled()
        #expect(commands == 1)
        try answer(.failure(.timedOut))
        #expect(commands == 2)
        for error: ServiceError in [.timedOutConnectionLost, .stopped] {
            try answer(.failure(error))
            harness.loop.advanceTime(by: .seconds(1))
            #expect(commands == 3)
        }
    }
}

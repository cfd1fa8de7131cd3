import FoundationEssentials
import GRPC
import GRPCTestSupport
import GroupProtobuf
import Testing

@testable import GroupService

private typealias Process = Caller<WireProgramEvent>

extension Caller<WireProgramEvent> {
    fileprivate func send(_ payload: String, to other: UInt64, heard: UInt64) async throws -> GRPCTestReply {
        try await call(
            "Send",
            WireSendRequest.with {
                $0.membership = membership
                $0.heard = heard
                $0.to = other
                $0.payload = Data(payload.utf8)
            })
    }

    /// Hands it in when it is asked for.
    fileprivate func give(_ state: String) async throws {
        let question = try await next {
            if case .stateWanted(let wanted) = $0.event { wanted.question } else { nil }
        }
        let reply = try await call(
            "GiveState",
            WireGiveStateRequest.with {
                $0.membership = membership
                $0.question = question ?? 0
                $0.state = Data(state.utf8)
            })
        #expect(reply.status == .ok, "\(reply.message)")
    }

    /// With the number of the event.
    fileprivate func past() async throws -> (String, UInt64)? {
        try await next {
            if case .wentBack(let state) = $0.event {
                (String(decoding: state, as: UTF8.self), $0.number)
            } else {
                nil
            }
        }
    }
}

@Suite("Programs over gRPC") struct ProgramServiceTests {
    @Test("a program is recorded and goes back, and nothing is sent from a state that counts no more")
    func goesBack() async throws {
        let server = try await GroupServer.listen(at: "127.0.0.1:0")
        func join(_ name: String, _ seeds: [String]) async throws -> Process {
            let request = WireJoinProgramRequest.with {
                $0.program = "test"
                $0.name = name
                $0.address = "127.0.0.1:0"
                $0.seeds = seeds
                $0.silenceLimitMilliseconds = 2000
            }
            return try await Process(server, "Program", request, joined: \.joined)
        }
        let anna = try await join("anna", [])
        let bob = try await join("bob", [anna.address])
        let (other, heard) = try #require(
            try await anna.next {
                $0.processes.processes.count == 2 ? ($0.processes.processes[1].process, $0.number) : nil
            })
        #expect(try await anna.send("one", to: other, heard: heard).status == .ok)
        let message = try await bob.next {
            if case .received(let message) = $0.event { message } else { nil }
        }
        #expect(message?.sender == "anna" && message?.payload == Data("one".utf8))
        #expect(try await anna.send("one", to: 7, heard: heard).status == .notFound)

        async let answer = anna.call(
            "TakeSnapshot", WireTakeSnapshotRequest.with { $0.membership = anna.membership })
        try await anna.give("sent one")
        try await bob.give("heard one")
        let reply = try await answer
        let snapshot = try WireSnapshot(
            serializedBytes: try #require(reply.messages.first, "\(reply.message)"))
        #expect(snapshot.processes.map(\.name) == ["anna", "bob"])
        #expect(snapshot.processes.map(\.state) == [Data("sent one".utf8), Data("heard one".utf8)])

        let back = WireGoBackRequest.with {
            $0.membership = bob.membership
            $0.snapshot = snapshot
        }
        #expect(try await bob.call("GoBack", back).status == .ok)
        let (state, number) = try #require(try await anna.past())
        #expect(state == "sent one")
        #expect(try await bob.past()?.0 == "heard one")
        #expect(try await anna.send("two", to: other, heard: heard).status == .aborted)
        #expect(try await anna.send("two", to: other, heard: number).status == .ok)

        var foreign = back
        foreign.snapshot.processes[0].name = "carol"
        let refusal = try await bob.call("GoBack", foreign)
        #expect(
            refusal.status == .failedPrecondition
                && refusal.message.contains("the snapshot contains bob, carol")
        )
        await server.stop()
        #expect(try await anna.reply().status == .unavailable)
    }
}

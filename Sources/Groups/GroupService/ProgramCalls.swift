import FoundationEssentials
import GRPC
import GroupProtobuf
import Hosting

/// The calls of `service Program`. `program.proto` says what each promises.
struct ProgramCalls: Sendable {
    let table: MembershipTable
    let options: GroupServer.Options

    private var maxMessageBytes: Int { options.maxMessageBytes }
    /// Small enough for a library with default limits, whatever the flag allows.
    private var pieceBytes: Int { min(maxMessageBytes - 32, 1 << 20) }

    func join(_ request: WireJoinProgramRequest, _ events: Responses) async throws {
        var plan = try JoinPlan(request, to: request.program, hasState: true, options)
        if request.snapshotIntervalMilliseconds > 0 || request.snapshotsRetained > 0 {
            var schedule = SnapshotSchedule()
            if request.snapshotIntervalMilliseconds > 0 {
                schedule.interval = .milliseconds(request.snapshotIntervalMilliseconds)
            }
            if request.snapshotsRetained > 0 { schedule.retained = Int(request.snapshotsRetained) }
            plan.settings.snapshots = schedule
        }
        try await table.keep(plan, for: events) {
            try await plan.carryOut { plan in
                var process = RecoverableProcess.Settings()
                process.monitoring = plan.monitoring
                let program = try await Program.join(
                    plan.settings, seeds: plan.seeds, process: process, on: JoinPlan.loops)
                return ProgramMembership(
                    program,
                    Stay(at: try await program.address, plan.settings) {
                        await program.leave()
                    }, pieceBytes: request.stateInPieces ? pieceBytes : .max)
            }
        }
    }

    func send(_ request: WireSendRequest, _ response: Responses) async throws {
        let membership: ProgramMembership = try table.find(request.membership, evenIfLeaving: true)
        // With a state directory, sends count until the program has given its final state.
        guard membership.stay.isDurable || !membership.stay.isLeaving else {
            throw GRPCStatus.ended(request.membership)
        }
        try JoinPlan.check(request.payload.count)
        try membership.send(
            Payload([UInt8](request.payload)), to: ProcessID(request.to), heard: request.heard)
        await response.send(WireSendResponse())
    }

    func giveState(_ request: WireGiveStateRequest, _ response: Responses) async throws {
        let membership: ProgramMembership = try table.find(request.membership, evenIfLeaving: true)
        try membership.answer(request.question, with: request.state, isWhole: !request.more)
        await response.send(WireGiveStateResponse())
    }

    func takeSnapshot(_ request: WireTakeSnapshotRequest, _ response: Responses) async throws {
        let membership: ProgramMembership = try table.find(request.membership)
        let snapshot = WireSnapshot(try await carryOut { try await membership.snapshot() })
        // What is given can be given back, with the name of the membership.
        var request = WireGoBackRequest()
        request.membership = membership.stay.name
        request.snapshot = snapshot
        let bytes: [UInt8] = try request.serializedBytes()
        guard bytes.count <= maxMessageBytes else {
            throw GRPCStatus(
                .resourceExhausted, "the snapshot is larger than max (\(bytes.count) vs. \(maxMessageBytes))")
        }
        await response.send(snapshot)
    }

    func streamSnapshot(_ request: WireTakeSnapshotRequest, _ response: Responses) async throws {
        let membership: ProgramMembership = try table.find(request.membership)
        let snapshot = WireSnapshot(try await carryOut { try await membership.snapshot() })
        guard let bytes: [UInt8] = try? snapshot.serializedBytes() else {
            throw GRPCStatus(
                .resourceExhausted, "the snapshot exceeds the 2 GiB that Protocol Buffers can encode")
        }
        for start in stride(from: 0, to: bytes.count, by: pieceBytes) {
            let piece = Data(bytes[start..<min(bytes.count, start + pieceBytes)])
            guard await response.send(WireSnapshotPiece.with { $0.piece = piece }) else { return }
        }
    }

    func goBack(_ request: WireGoBackRequest, _ response: Responses) async throws {
        let membership: ProgramMembership = try table.find(request.membership)
        if let snapshot = try membership.collectSnapshot(request) {
            try await carryOut { try await membership.goBack(to: ProgramSnapshot(snapshot)) }
        }
        await response.send(WireGoBackResponse())
    }

    func leave(_ request: WireLeaveRequest, _ response: Responses) async throws {
        let membership: ProgramMembership = try table.find(request.membership, evenIfLeaving: true)
        membership.stay.fail(.ok)
        await membership.stay.leave()
        await response.send(WireLeaveResponse())
    }

    /// Throws `GRPCStatus` with what stands in the way.
    private func carryOut<Made>(_ body: () async throws -> Made) async throws -> Made {
        do { return try await body() } catch let error as ProgramError {
            let isPassing = [.viewChanged, .underWay].contains(error.code)
            throw GRPCStatus(isPassing ? .aborted : .failedPrecondition, "\(error)")
        } catch { throw GRPCStatus(.aborted, "\(error)") }
    }
}

extension WireSnapshot {
    fileprivate init(_ snapshot: ProgramSnapshot) {
        self.init()
        processes = snapshot.processes.map { process in
            .with {
                $0.name = process.name
                $0.state = Data(process.state.bytes)
                $0.messages = process.messages.map { WireMessage($0.sender, $0.payload) }
            }
        }
    }
}

extension ProgramSnapshot {
    fileprivate init(_ snapshot: WireSnapshot) {
        self.init(
            processes: snapshot.processes.map { process in
                Process(
                    name: process.name, state: Payload([UInt8](process.state)),
                    messages: process.messages.map {
                        Message(sender: $0.sender, payload: Payload([UInt8]($0.payload)))
                    })
            })
    }
}

import FoundationEssentials
import GRPC
import GroupProtobuf
import Hosting

/// The calls of `service Group`. `group.proto` says what each promises.
struct GroupCalls: Sendable {
    let table: MembershipTable
    let options: GroupServer.Options

    func join(_ request: WireJoinRequest, _ events: Responses) async throws {
        var plan = try JoinPlan(request, to: request.group, hasState: request.hasState_p, options)
        try plan.settings.take(request)
        if request.progressTimeoutMilliseconds > 0 {
            plan.monitoring.progressTimeout = .milliseconds(UInt64(request.progressTimeoutMilliseconds))
        }
        if request.stateTimeoutMilliseconds > 0 {
            plan.monitoring.stateTimeout = .milliseconds(UInt64(request.stateTimeoutMilliseconds))
        }
        let settings = try GroupMember.Settings(request)
        try await table.keep(plan, for: events) {
            try await plan.carryOut { plan in
                let group = try await Group.join(
                    plan.settings, seeds: plan.seeds, member: settings, monitoring: plan.monitoring,
                    hasState: request.hasState_p, on: JoinPlan.loops)
                let stay = Stay(at: try await group.address, plan.settings) { await group.leave() }
                return GroupMembership(
                    group, stay, request, maxMessageBytes: options.maxMessageBytes,
                    stateTimeout: plan.monitoring.stateTimeout)
            }
        }
    }

    func multicast(_ request: WireMulticastRequest, _ response: Responses) async throws {
        let number = try await carryOut(for: request.membership) {
            try await $0.multicast(try Self.payload(request.payload))
        }
        await response.send(WireMulticastResponse.with { $0.number = number })
    }

    func giveState(_ request: WireGiveStateRequest, _ response: Responses) async throws {
        try await carryOut(for: request.membership, evenIfLeaving: true) {
            try $0.answer(request.question, with: request.state, isWhole: !request.more)
        }
        await response.send(WireGiveStateResponse())
    }

    func confirmState(_ request: WireConfirmStateRequest, _ response: Responses) async throws {
        try await carryOut(for: request.membership, evenIfLeaving: true) { $0.group.confirmState() }
        await response.send(WireConfirmStateResponse())
    }

    func send(_ request: WireDirectRequest, _ response: Responses) async throws {
        try await carryOut(for: request.membership) {
            try await $0.group.send(
                try Self.payload(request.payload), to: ProcessID(request.to),
                within: GroupMembership.callPatience)
        }
        await response.send(WireDirectResponse())
    }

    func call(_ request: WireDirectRequest, _ response: Responses) async throws {
        let answer = try await carryOut(for: request.membership) {
            try await $0.group.call(
                ProcessID(request.to), with: try Self.payload(request.payload),
                within: GroupMembership.callPatience)
        }
        await response.send(WireDirectResponse.with { $0.payload = Data(answer.bytes) })
    }

    func answer(_ request: WireAnswerRequest, _ response: Responses) async throws {
        try await carryOut(for: request.membership, evenIfLeaving: true) {
            let payload = try Self.payload(request.payload)
            let call = try $0.takeCall(request.question)
            if !request.declines { try call.answer(payload) }
        }
        await response.send(WireAnswerResponse())
    }

    func goOn(_ request: WireGoOnRequest, _ response: Responses) async throws {
        let memberships = table.all.filter { $0.stay.group == request.group && !$0.stay.isLeaving }
        guard !memberships.isEmpty else { throw GRPCStatus.noMember(in: request.group) }
        do { for membership in memberships { try await membership.goOn() } } catch {
            throw GRPCStatus(.unavailable, "\(error)")
        }
        await response.send(WireGoOnResponse())
    }

    func leave(_ request: WireLeaveRequest, _ response: Responses) async throws {
        try await carryOut(for: request.membership, evenIfLeaving: true) {
            $0.stay.fail(.ok)
            await $0.stay.leave()
        }
        await response.send(WireLeaveResponse())
    }

    func status(_ request: WireStatusRequest, _ response: Responses) async throws {
        let members = await table.numbers().filter { request.group.isEmpty || $0.group == request.group }
        guard request.group.isEmpty || !members.isEmpty else { throw GRPCStatus.noMember(in: request.group) }
        await response.send(
            WireStatusResponse.with {
                $0.memberships = members.map { .init($0.numbers, of: $0.member, in: $0.group) }
            })
    }

    private static func payload(_ data: Data) throws(GRPCStatus) -> Payload {
        try JoinPlan.check(data.count)
        return Payload([UInt8](data))
    }

    /// Throws `GRPCStatus` with what stands in the way.
    private func carryOut<Made>(
        for name: String, evenIfLeaving: Bool = false, _ body: (GroupMembership) async throws -> Made
    ) async throws -> Made {
        do { return try await body(try table.find(name, evenIfLeaving: evenIfLeaving)) } catch is HostError {
            throw GRPCStatus.ended(name)
        } catch let error as GroupError {
            let code: GRPCStatus.Code =
                switch error.code {
                case .timedOut: .deadlineExceeded
                case .unanswered: .aborted
                case .busy: .resourceExhausted
                default: .unavailable
                }
            throw GRPCStatus(code, "\(error)")
        }
    }
}

extension HostSettings {
    fileprivate mutating func take(_ request: WireJoinRequest) throws(GRPCStatus) {
        (role, tags, precedence) = (request.role, request.tags, request.precedence)
        awaitsLoading = request.confirmsState
        if !request.history.isEmpty {
            inheritedHistory = Payload([UInt8](request.history)).read { try KeptState(from: &$0) }
            guard inheritedHistory != nil else {
                throw GRPCStatus(.invalidArgument, "history: not from a view")
            }
            inheritedHistory?.multicasts &+= request.deliveriesSinceHistory
        }
        switch request.mergeRule {
        case .older: mergeRule = .older
        case .larger: mergeRule = .larger
        case .UNRECOGNIZED(let number):
            throw GRPCStatus(.invalidArgument, "merge_rule: unknown value \(number)")
        }
    }
}

extension GroupMember.Settings {
    fileprivate init(_ request: WireJoinRequest) throws(GRPCStatus) {
        let order: MulticastOrder =
            switch request.order {
            case .fifo: .fifo
            case .causal: .causal
            case .sequencer: .sequencer
            case .agreed: .agreed
            case .UNRECOGNIZED(let number):
                throw GRPCStatus(.invalidArgument, "order: unknown value \(number)")
            }
        self.init(order: order, guarantee: request.uniform ? .uniform : .reliable)
    }
}

extension GRPCStatus {
    fileprivate static func noMember(in group: String) -> GRPCStatus {
        GRPCStatus(.notFound, "this sidecar has no member in group \"\(group)\"")
    }

    static func unasked(_ question: UInt64) -> GRPCStatus {
        GRPCStatus(.notFound, "question \(question) is unknown or no longer pending")
    }
}

import Automata
import Coordination
import EtcdProtobuf
import FoundationEssentials
import NIOCore

/// The service Cluster.
extension UnaryCall {
    func onClusterRequest(_ message: UnsafeRawBufferPointer) throws(EtcdFault) {
        let members = endpoint.refreshStatus().members
        func member(_ id: UInt64) throws(EtcdFault) -> ServiceMember {
            guard let member = members.first(where: { $0.id == id }) else { throw .memberNotFound }
            return member
        }
        switch method {
        case .memberList:
            let request = try decode(EtcdMemberListRequest.self, message)
            guard request.linearizable else { return try respondWithMembers() }
            submit(.linearizableRead) { call, _ throws(EtcdFault) in try call.respondWithMembers() }
        case .memberAdd: try onAdd(try decode(EtcdMemberAddRequest.self, message), to: members)
        case .memberRemove:
            let leaver = try member(try decode(EtcdMemberRemoveRequest.self, message).id)
            change(.remove(ProcessID(leaver.id)), orRefuse: .notEnoughStarted) { call throws(EtcdFault) in
                var response = EtcdMemberRemoveResponse()
                response.members = call.members().filter { $0.id != leaver.id }
                try call.respond(response, revision: 0)
            }
        case .memberUpdate:
            let request = try decode(EtcdMemberUpdateRequest.self, message)
            try onUpdate(try member(request.id), to: request.peerUrls, among: members)
        case .memberPromote:
            let learner = try member(try decode(EtcdMemberPromoteRequest.self, message).id)
            guard learner.isLearner, !learner.awaitsVote else { throw .memberNotLearner }
            change(.promote(ProcessID(learner.id)), orRefuse: .learnerNotReady) { call throws(EtcdFault) in
                var response = EtcdMemberPromoteResponse()
                response.members = call.members().map { member in
                    var member = member
                    if member.id == learner.id { member.isLearner = false }
                    return member
                }
                try call.respond(response, revision: 0)
            }
        default: preconditionFailure("\(method) is not of the service Cluster")
        }
    }

    // MARK: Changing who they are

    /// What is said of the new member comes first: should this process end in between, nobody has been taken in whom others
    /// could not find.
    private func onAdd(
        _ request: EtcdMemberAddRequest, to members: [ServiceMember]
    ) throws(EtcdFault) {
        try checkPeerURLs(request.peerUrls)
        guard Set(members.flatMap(\.peerURLs)).isDisjoint(with: request.peerUrls) else {
            throw .peerURLsExist
        }
        let id = UInt64.random(in: 1 ... .max)
        let publication = LedgerCommand.publishMember(
            id: id, name: "", peerURLs: request.peerUrls, clientURLs: [])
        submit(.command(publication.command)) { call, _ throws(EtcdFault) in
            guard !request.isLearner else { return call.add(id, request) }
            call.submit(.command(LedgerCommand.promiseVote(to: id).command)) { call, _ throws(EtcdFault) in
                call.add(id, request)
            }
        }
    }

    /// The others call it there from now on. It is to listen there as well, for which it is started anew.
    private func onUpdate(
        _ member: ServiceMember, to peerURLs: [String], among members: [ServiceMember]
    ) throws(EtcdFault) {
        try checkPeerURLs(peerURLs)
        guard members.allSatisfy({ $0.id == member.id || Set($0.peerURLs).isDisjoint(with: peerURLs) }) else {
            throw .peerURLsExist
        }
        let publication = LedgerCommand.publishMember(
            id: member.id, name: member.name, peerURLs: peerURLs, clientURLs: member.clientURLs)
        submit(.command(publication.command)) { call, _ throws(EtcdFault) in
            var response = EtcdMemberUpdateResponse()
            response.members = call.members().map { shown in
                var shown = shown
                if shown.id == member.id { shown.peerUrls = peerURLs }
                return shown
            }
            try call.respond(response, revision: 0)
        }
    }

    private func add(_ id: UInt64, _ request: EtcdMemberAddRequest) {
        change(.add(ProcessID(id)), orRefuse: .unhealthy) { call throws(EtcdFault) in
            let added = EtcdMember.with {
                $0.id = id
                $0.peerUrls = request.peerUrls
                $0.isLearner = request.isLearner
            }
            var response = EtcdMemberAddResponse()
            response.member = added
            response.members = call.members().filter { $0.id != id } + [added]
            try call.respond(response, revision: 0)
        }
    }

    /// - Parameter refusal: what it means when the leader says that the members cannot be changed so.
    private func change(
        _ change: MembershipChange, orRefuse refusal: EtcdFault,
        then body: @escaping (UnaryCall) throws(EtcdFault) -> Void
    ) {
        let patience = TimeAmount.nanoseconds(Int64(endpoint.limits.requestTimeout.nanoseconds))
        submit(MembershipRequest(change: change, refusal: refusal, deadline: .now() + patience, done: body))
    }

    func onMembersChanged(
        _ answer: Result<ServiceAnswer, ServiceError>, _ request: MembershipRequest
    ) throws(EtcdFault) {
        switch answer {
        case .success: try request.done(self)
        // The leader takes the next one as soon as the last is in force.
        case .failure(.changeInProgress) where NIODeadline.now() < request.deadline:
            let call = NIOLoopBound((self, request), eventLoop: endpoint.eventLoop)
            endpoint.eventLoop.scheduleTask(in: .milliseconds(20)) {
                let (call, request) = call.value
                guard !call.isOver else { return }
                call.submit(request)
                call.endpoint.flush()
            }
        case .failure(.unsuitableChange): throw request.refusal
        case .failure(let error): throw EtcdFault(error)
        }
    }

    // MARK: Telling who they are

    private func respondWithMembers() throws(EtcdFault) {
        // The header of this service carries no revision.
        try respond(EtcdMemberListResponse.with { $0.members = members() }, revision: 0)
    }

    /// Who is on the way to its vote is shown as the voter that it was added as.
    private func members() -> [EtcdMember] {
        endpoint.refreshStatus().members.map { member in
            EtcdMember.with {
                $0.id = member.id
                $0.name = member.name
                $0.peerUrls = member.peerURLs
                $0.clientUrls = member.clientURLs
                $0.isLearner = member.isLearner && !member.awaitsVote
            }
        }
    }

    /// `http://` or `https://`, a host, a port, and no path.
    private func checkPeerURLs(_ urls: [String]) throws(EtcdFault) {
        guard !urls.isEmpty else { throw .memberURLsInvalid }
        for url in urls {
            guard let parsed = URL(string: url), let scheme = parsed.scheme,
                ["http", "https"].contains(scheme), parsed.host() != nil, parsed.port != nil,
                parsed.path().isEmpty
            else { throw .memberURLsInvalid }
        }
    }
}

/// A change of the members that a client waits for.
struct MembershipRequest {
    let change: MembershipChange
    let refusal: EtcdFault
    /// Until then the leader is asked again while another change is under way.
    let deadline: NIODeadline
    let done: (UnaryCall) throws(EtcdFault) -> Void
}

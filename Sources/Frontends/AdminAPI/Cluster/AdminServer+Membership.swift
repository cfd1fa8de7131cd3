import Automata
import Coordination
import Endpoints
import TextForms

// Changes of the members and of the leader. They use the same log entries as etcd's API.
extension AdminServer {
    /// Finds a member by its ID in hexadecimal or by its name.
    func member(named name: String) throws -> ServiceMember {
        let members: [ServiceMember] = service.status.members
        if let member: ServiceMember = members.first(where: { $0.hexadecimalID == name }) { return member }
        let found: [ServiceMember] = members.filter { $0.name == name }
        guard found.count < 2 else {
            let ids: String = found.map(\.hexadecimalID).joined(separator: ", ")
            throw AdminFailure.conflict(
                "several members are named \(AuditEvent.quoted(name)); use an ID: \(ids)")
        }
        guard let member: ServiceMember = found.first else {
            let known: String = members.map(\.label).sorted().joined(separator: ", ")
            throw AdminFailure(
                status: 404, "no member is named \(AuditEvent.quoted(name)); the members are \(known)")
        }
        return member
    }

    func addMember(_ arguments: AdminArguments) async throws -> JSONValue {
        let isLearner: Bool = try arguments.flag("learner")
        try await call(.linearizableRead)
        let id: UInt64 = UInt64.random(in: 1 ... .max)
        let urls: [String] = try peerURLs(arguments, for: id)
        // The addresses come first, so that an interruption cannot leave a member that nobody can reach.
        try await call(
            .command(LedgerCommand.publishMember(id: id, name: "", peerURLs: urls, clientURLs: []).command))
        if !isLearner { try await call(.command(LedgerCommand.promiseVote(to: id).command)) }
        try await change(.add(ProcessID(id)), refusal: "the cluster is not healthy enough to add a member")
        let others: [AddedMember.Other] = service.status.members.filter { $0.id != id }.map {
            AddedMember.Other(name: $0.name, peerURLs: $0.peerURLs)
        }
        return AddedMember(id: String(id, radix: 16), peerURLs: urls, otherMembers: others).json
    }

    func updateMember(_ arguments: AdminArguments) async throws -> JSONValue {
        let member: ServiceMember = try await currentMember(arguments)
        let urls: [String] = try peerURLs(arguments, for: member.id)
        let command: LedgerCommand = .publishMember(
            id: member.id, name: member.name, peerURLs: urls, clientURLs: member.clientURLs)
        try await call(.command(command.command))
        return ChangedMember(member: member.label).json.merging(["peerURLs": urls])
    }

    func promoteMember(_ arguments: AdminArguments) async throws -> JSONValue {
        let member: ServiceMember = try await currentMember(arguments)
        guard member.isLearner else { throw AdminFailure.conflict("\(member.label) is already a voter") }
        try await change(.promote(ProcessID(member.id)), refusal: "\(member.label) has not caught up yet")
        return ChangedMember(member: member.label).json
    }

    func removeMember(_ arguments: AdminArguments) async throws -> JSONValue {
        let member: ServiceMember = try await currentMember(arguments)
        if member.id == service.status.memberID {
            do { try await host.leave() } catch {
                throw AdminFailure.conflict("\(member.label) cannot leave: \(error)")
            }
        } else {
            try await change(
                .remove(ProcessID(member.id)), refusal: "the remaining members would have no quorum")
        }
        return ChangedMember(member: member.label).json
    }

    func transferLeadership(_ arguments: AdminArguments) async throws -> JSONValue {
        let status: ServiceStatus = service.status
        guard let leader: ServiceMember = status.members.first(where: { $0.id == status.leaderID }) else {
            throw ServiceError.noLeader
        }
        let candidates: [ServiceMember] = status.members.filter {
            $0.id != leader.id && status.hasVote($0)
                && ($0.id == status.memberID || status.reachedMembers.contains($0.id))
        }
        guard let target: ServiceMember = try arguments["member"].map(member(named:)) ?? candidates.first
        else {
            throw AdminFailure.conflict("no other voter is running")
        }
        if target.id != leader.id {
            guard candidates.contains(target) else {
                throw AdminFailure.conflict("\(target.label) cannot lead, because it is down or has no vote")
            }
            do { _ = try await perform(.transferLeadership(to: target.id), on: leader) } catch
                where AdminFailure(error) == AdminFailure(ServiceError.timedOut)
            {
                throw AdminFailure.unavailable(
                    "\(target.label) did not take over in time; run synod admin status")
            }
        }
        return TransferredLeadership(previousLeader: leader.label, leader: target.label).json
    }

    /// A stale member list could resolve a name to a member that has been replaced.
    private func currentMember(_ arguments: AdminArguments) async throws -> ServiceMember {
        let name: String = try arguments.required("member")
        try await call(.linearizableRead)
        return try member(named: name)
    }

    private func change(_ change: MembershipChange, refusal: String) async throws {
        let deadline: ContinuousClock.Instant = .now + .nanoseconds(service.limits.requestTimeout.nanoseconds)
        while true {
            do {
                try await call(.changeMembers(change))
                return
            } catch ServiceError.unsuitableChange {
                throw AdminFailure.conflict(refusal)
            } catch ServiceError.changeInProgress where ContinuousClock.now < deadline {
                try await Task.sleep(for: .milliseconds(20))
            }
        }
    }

    private func peerURLs(_ arguments: AdminArguments, for id: UInt64) throws -> [String] {
        let urls: [String] = try arguments.required("peer-urls").split(separator: ",").map(String.init)
        guard (1...16).contains(urls.count) else {
            throw AdminFailure.invalid("a member has 1 to 16 peer URLs")
        }
        let members: [ServiceMember] = service.status.members
        for url in urls {
            guard Self.isPeerURL(url) else {
                throw AdminFailure.invalid(
                    "\(AuditEvent.quoted(url)) is not a peer URL of the form http://HOST:PORT or https://HOST:PORT"
                )
            }
            if let owner: ServiceMember = members.first(where: { $0.id != id && $0.peerURLs.contains(url) }) {
                throw AdminFailure.conflict("\(owner.label) already has the peer URL \(url)")
            }
        }
        return urls
    }

    static func isPeerURL(_ url: String) -> Bool {
        guard let scheme: String = ["http://", "https://"].first(where: url.hasPrefix), url.utf8.count <= 300,
            let colon: String.Index = url.dropFirst(scheme.count).lastIndex(of: ":"),
            UInt16(url[colon...].dropFirst()) ?? 0 > 0
        else { return false }
        let host: Substring = url[..<colon].dropFirst(scheme.count)
        if host.hasPrefix("["), host.hasSuffix("]") {
            return host.count > 2
                && host.dropFirst().dropLast().allSatisfy { $0.isHexDigit || ":.".contains($0) }
        }
        return !host.isEmpty
            && host.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-._".contains($0)) }
    }
}

import AdminAPI
import CommandSupport
import Glibc

// `synod admin recover`.
extension AdminInvocation {
    private static let recoveryPatience: Duration = .seconds(600)

    func recover() throws -> Int32 {
        let plan: AdminResponse<RecoveryPlan> = try client.request(.GET, "recover/preview")
        guard let kept: RecoveryPlan.Member = plan.members.first(where: { $0.action == .keep }) else {
            throw UsageError(message: "the member's plan names no survivor to recover from")
        }
        show(plan.json) { describe(plan.body, keeping: kept) }
        fflush(nil)
        guard !flags.isTrue("dry-run") else { return 0 }
        let own: String = try client.status().member
        guard !plan.members.contains(where: { $0.name == own && $0.action == .drop }) else {
            throw UsageError(
                message: printable(
                    "\(own) will not be part of the recovered cluster; run the command on \(kept.name)"))
        }
        try confirm("Recover the cluster from \(printable(kept.name))?")
        _ = try client.send(.POST, "recover", ["token": plan.token], patienceSeconds: 120)
        progress("waiting for the survivors to restart")
        let voters: Int = try awaitRecovery(plan.body)
        if !wantsJSON {
            let hasDropped: Bool = plan.members.contains { $0.action == .drop }
            let advice: String = hasDropped ? " Start the other servers empty, with --join." : ""
            print("recovered with \(voters) \(voters == 1 ? "voter" : "voters").\(advice)")
        }
        return 0
    }

    private func describe(_ plan: RecoveryPlan, keeping kept: RecoveryPlan.Member) {
        printTable(
            ["MEMBER", "STATE", "REVISION", "COMMITTED", "LAST ENTRY", "ACTION"],
            plan.members.map { (member: RecoveryPlan.Member) -> [String] in
                [
                    member.name, member.revision == nil ? "down" : "up", member.revision.cell,
                    member.committedSlot.cell, member.lastSlot.cell, member.action.rawValue,
                ]
            })
        let contact: String =
            kept.secondsSinceLeader.map { "It last heard from a leader \(timeSpan(seconds: $0)) ago." }
            ?? "It has heard from no leader since it started."
        print("\n\(printable(kept.name)) has the most data. \(contact)")
        print("Writes after revision \(kept.revision.cell) may be lost, even if they were acknowledged.")
        if plan.members.contains(where: { $0.action == .rejoin }) {
            print(
                "Members that rejoin keep their present data in a folder before-recovery-* of their data directory."
            )
        }
        if plan.members.contains(where: { $0.action == .drop }) {
            print(
                "Dropped members will be stopped when they return, and keep their data. While they are cut off from the survivors, they can still accept writes."
            )
        }
    }

    /// Returns the number of voters once all survivors vote. Requests fail while the member restarts.
    private func awaitRecovery(_ plan: RecoveryPlan) throws -> Int {
        let deadline: ContinuousClock.Instant = .now + Self.recoveryPatience
        let former: [String] = plan.members.filter { $0.action != .keep }.map(\.id)
        let expected: Int = plan.members.count { $0.action != .drop }
        while ContinuousClock.now < deadline {
            if let status: AdminStatus = try? client.status().body, status.leader != nil,
                status.healthyVoters >= expected,
                !status.members.contains(where: { former.contains($0.id) })
            {
                return status.voters
            }
            pause(.milliseconds(500))
        }
        throw UsageError(
            message:
                "not all survivors vote after 10 minutes. They keep trying; check their logs and synod admin status"
        )
    }
}

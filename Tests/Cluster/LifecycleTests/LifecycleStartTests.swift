import Lifecycle
import Testing

@Suite("What a server does when it starts, and after it has stopped") struct LifecycleStartTests {
    private let replacement = Replacement(.recovery, evidence: "a successor runs")

    /// Of a member whose cluster has the formation 5.
    private func start(isForced: Bool = false, _ change: (inout DirectoryState) -> Void = { _ in })
        -> Lifecycle.Start
    {
        var directory = DirectoryState()
        (directory.isClaimed, directory.formation) = (true, 5)
        change(&directory)
        return Lifecycle.start(on: directory, isForced: isForced)
    }

    @Test("an empty directory looks for its cluster, and a member resumes")
    func ordinary() {
        #expect(Lifecycle.start(on: DirectoryState(), isForced: false) == .discover)
        #expect(Lifecycle.start(on: DirectoryState(), isForced: true) == .discover)
        #expect(start() == .resume)
    }

    @Test("a cluster is forced once, and only a recovery declares it a successor")
    func forcing() {
        #expect(start(isForced: true) == .force(declaresSuccessor: false))
        #expect(start { $0.order = .force } == .force(declaresSuccessor: true))
        #expect(start(isForced: true) { $0.order = .force } == .force(declaresSuccessor: true))
        #expect(start(isForced: true) { $0.wasForced = true } == .resume)
        #expect(start { ($0.order, $0.wasForced) = (.force, true) } == .resume)
        #expect(start(isForced: true) { $0.formation = nil } == .resume)
    }

    @Test("an order to rejoin goes on after a crash at any step, also if the successor has called meanwhile")
    func rejoining() {
        let order = RecoveryOrder.setAside(folder: "old", joining: ["b"])
        let mark = ReplacementMark(formation: 5, replacement)
        #expect(start { ($0.order, $0.replacement) = (order, mark) } == .rejoin(["b"], settingAsideIn: "old"))
        #expect(start { ($0.order, $0.isClaimed) = (order, false) } == .rejoin(["b"], settingAsideIn: "old"))
        #expect(start(isForced: true) { $0.order = .join(["b"]) } == .rejoin(["b"], settingAsideIn: nil))
    }

    @Test("a member that has left never starts, and a duplicate only as a cluster of its own")
    func leftOrDuplicate() {
        #expect(start(isForced: true) { $0.hasLeft = true } == .refuse(.left))
        let refusal = Lifecycle.Start.refuse(.duplicate(evidence: "an earlier start found it"))
        #expect(start { $0.isDuplicate = true } == refusal)
        #expect(start(isForced: true) { ($0.isDuplicate, $0.wasForced) = (true, true) } == refusal)
        #expect(start(isForced: true) { $0.isDuplicate = true } == .force(declaresSuccessor: false))
    }

    @Test("the mark of a replacement applies to its own formation, or to any if that is unreadable")
    func replaced() {
        func marked(_ formation: UInt64?, isForced: Bool = false) -> Lifecycle.Start {
            start(isForced: isForced) { $0.replacement = ReplacementMark(formation: formation, replacement) }
        }
        #expect(marked(5) == .refuse(.replaced(replacement)))
        #expect(marked(nil) == .refuse(.replaced(replacement)))
        #expect(marked(4) == .resume)
        #expect(marked(5, isForced: true) == .force(declaresSuccessor: false))
    }

    @Test("only a failure restarts for a damaged store, and only a removal rejoins")
    func sequels() {
        let table: [(reason: ExitReason, usual: ExitReason.Sequel, withBoth: ExitReason.Sequel)] = [
            (.left, .exit(code: 0), .exit(code: 0)),
            (.removed, .exit(code: 1), .rejoin),
            (.duplicate(evidence: ""), .exit(code: 1), .exit(code: 1)),
            (.replaced(replacement), .exit(code: 1), .exit(code: 1)),
            (.newDiskID, .restart, .restart),
            (.recovery, .restart, .restart),
            (.steppingAside, .restart, .restart),
            (.failure(""), .exit(code: 1), .restart),
        ]
        for row in table {
            #expect(row.reason.sequel(isStoreDamaged: false, rejoinsAfterRemoval: false) == row.usual)
            #expect(row.reason.sequel(isStoreDamaged: true, rejoinsAfterRemoval: true) == row.withBoth)
        }
    }
}

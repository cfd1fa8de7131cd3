import Automata
import GlobalSnapshot
import NIOCore

/// Reaches a `ProgramCore` from any task. Holding it does not keep the process in the program.
struct ProgramHandle: Sendable {
    let core: NIOLoopBound<ProgramCore>
    let loop: any EventLoop

    func on<Answer: Sendable>(_ body: @escaping @Sendable (ProgramCore) -> EventLoopFuture<Answer>)
        async throws -> Answer
    {
        try await loop.flatSubmit { body(core.value) }.get()
    }

    func snapshot() async throws -> ProgramSnapshot {
        let (snapshot, names): (RecordedSnapshot, [String]) = try await on { $0.snapshot() }
        return try ProgramSnapshot(snapshot, names)
    }

    func goBack(to snapshot: ProgramSnapshot) async throws {
        var peers: [Program.Peer] = []
        for member in try await loop.submit({ core.value.members }).get() {
            guard let name: String = try? await on({ $0.member.findName(of: member) }) else {
                throw ProgramError(.viewChanged)
            }
            peers.append(Program.Peer(id: member, name: name))
        }
        let recorded: RecordedSnapshot = try snapshot.recorded(of: peers)
        try await on { $0.goBack(to: recorded) }
    }

    func askForFinalState() async { try? await loop.submit { core.value.tell(.finalStateWanted) }.get() }
}

import Exploration
import ModelChecking

typealias Ring = SystemView<CheckedParticipant<ChangRoberts>>

extension Ring {
    var members: [ChangRoberts] { processes.map { self[$0].process } }
}

Explorer(
    processes: 3, ChangRoberts.init, wishes: { $0.process.role == .asleep ? [.stand] : [] },
    properties: [
        .always("at most one leader") { Set($0.members.compactMap(\.leader)).count <= 1 },
        .sometimes("all know the leader") { $0.members.allSatisfy { $0.leader != nil } },
        .eventually("somebody leads") { $0.members.contains { $0.leader != nil } },
    ],
    outcomes: (0..<3).map { place in
        .sometimes("p\(place + 1) leads") { $0.members[place].leader == $0.processes[place] }
    },
    fairness: [.progress]
).main()

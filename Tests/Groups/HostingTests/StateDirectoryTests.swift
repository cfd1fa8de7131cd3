import Foundation
import Testing

@testable import GroupCommunication
@testable import Hosting

private struct Tally: ReplicatedState {
    var count = 0

    mutating func apply(_ amount: Double) -> Int {
        count += Int(amount)
        return count
    }
}

@Suite("Groups with state directories") final class StateDirectoryTests: Sendable {
    private let folder = NSTemporaryDirectory() + "synod-state-\(UUID().uuidString)"
    private let seeds: [HostAddress]

    init() {
        let network = "127.\(Int.random(in: 1...250)).\(Int.random(in: 1...250))"
        seeds = (1...3).map { HostAddress("\(network).\($0)", 7000) }
    }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    private func settings(_ place: Int, isDurable: Bool = true) -> HostSettings {
        var settings = HostSettings(cluster: folder, listening: seeds[place])
        (settings.name, settings.stateDirectory) = ("m\(place)", isDurable ? "\(folder)/m\(place)" : nil)
        return settings
    }

    private var monitoring: MonitoredGroupMember.Monitoring {
        var monitoring = MonitoredGroupMember.Monitoring()
        monitoring.timeout = .seconds(5)
        return monitoring
    }

    private func join(_ places: [Int], isDurable: Bool = true) async throws -> [ReplicatedObject<Tally>] {
        let joining = places.map { place in
            Task {
                try await ReplicatedObject.join(
                    Tally(), settings(place, isDurable: isDurable), seeds: seeds, monitoring: monitoring)
            }
        }
        var objects: [ReplicatedObject<Tally>] = []
        for task in joining { objects.append(try await task.value) }
        return objects
    }

    @Test(
        "concurrent commands have distinct results, which a read at any member includes",
        arguments: [false, true])
    func results(isDurable: Bool) async throws {
        let objects = try await join([0, 1, 2], isDurable: isDurable)
        let results = try await withThrowingTaskGroup { tasks in
            for number in 0..<90 {
                tasks.addTask { try await objects[number % 3].apply(1, within: .seconds(120)) }
            }
            return try await tasks.reduce(into: []) { $0.append($1) }
        }
        #expect(results.sorted() == Array(1...90))
        for object in objects { #expect(try await object.read().count == 90) }
        await #expect(throws: ReplicaError.self) { try await objects[0].apply(.nan) }
        for object in objects { await object.close() }
        let error = await #expect(throws: ReplicaError.self) { try await objects[0].apply(1) }
        #expect(error?.isOutcomeUnknown == false)
    }

    @Test("after all members have crashed, one waits, and two continue with every result")
    func fullRestart() async throws {
        let first = try await join([0, 1, 2])
        #expect(try await first[0].apply(5, within: .seconds(120)) == 5)
        for object in first { await object.close() }
        let lone = try await join([2])[0]
        let error = await #expect(throws: ReplicaError.self) {
            try await lone.apply(100, within: .milliseconds(500))
        }
        #expect(error?.isOutcomeUnknown == false)
        let second = try await join([1])[0]
        #expect(try await lone.apply(1, within: .seconds(120)) == 6)
        for object in [lone, second] { await object.close() }
    }

    @Test("settings that would have no effect are refused")
    func refusals() async {
        let changes: [(inout HostSettings) -> Void] = [
            { $0.precedence = 1 }, { $0.expectedMembers = 0 }, { $0.snapshots = SnapshotSchedule() },
            { ($0.stateDirectory, $0.expectedMembers) = (nil, 3) },
        ]
        for change in changes {
            var settings = settings(0)
            change(&settings)
            await #expect(throws: GroupError.self) {
                try await Group.join(settings, seeds: self.seeds, hasState: true)
            }
        }
        await #expect(throws: GroupError.self) { try await Group.join(self.settings(0), seeds: self.seeds) }
        await #expect(throws: GroupError.self) {
            try await Group.join(self.settings(0), seeds: ["members.invalid:7000"], hasState: true)
        }
    }

    @Test("a log that ends in a torn write opens without it, and other damage is refused")
    func damage() throws {
        let (file, _) = try LogFile.open(in: folder, group: "g")
        #expect(throws: HostError.self) { try LogFile.open(in: self.folder, group: "g") }
        var ends: [Int] = []
        for index in 1...3 as ClosedRange<UInt64> {
            ends.append(try Data(contentsOf: URL(filePath: folder + "/log")).count)
            let entry = LogEntry(
                epoch: 1, content: .multicast(PackedPayloads([Payload("x")]), from: ProcessID(1)))
            try file.write(LogWrite(isReplacement: false, records: [.entry(entry, index: index)]))
        }
        file.close()
        #expect(throws: HostError.self) { try LogFile.open(in: self.folder, group: "other") }
        let intact = try Data(contentsOf: URL(filePath: folder + "/log"))
        func entries(in data: Data) throws -> UInt64? {
            try data.write(to: URL(filePath: folder + "/log"))
            return try? LogFile.open(in: folder, group: "g").log.last.index
        }
        #expect(try entries(in: intact) == 3)
        for offset in stride(from: 0, to: intact.count, by: 3) {
            var flipped = intact
            flipped[offset] ^= 4
            #expect(try entries(in: flipped) == (offset < ends[2] ? nil : 2), "byte \(offset)")
            guard offset >= ends[0] else { continue }
            #expect(try entries(in: intact.prefix(offset)) == UInt64(ends.count { $0 <= offset } - 1))
        }
    }

    @Test("a damaged snapshot is set aside, and only the latest ones are kept")
    func snapshots() throws {
        let store = try SnapshotStore(folder, program: "p", process: "a", retained: 2)
        for clock in 1...3 as ClosedRange<UInt64> {
            let process = ProgramSnapshot.Process(name: "a", state: Payload("\(clock)"), messages: [])
            try store.store(
                ProgramSnapshot(processes: [process]),
                as: SnapshotNumber(origin: 7, generation: 1, clock: clock))
        }
        try Data("4".utf8).write(to: URL(filePath: ProgramSnapshot.locate(folder) + "/a.state"))
        #expect(throws: ProgramError.self) { try store.loadLatest() }
        #expect(try store.loadLatest()["a"]?.state == Payload("2"))
        #expect(
            try FileManager.default.contentsOfDirectory(atPath: folder).count { $0.hasPrefix("snapshot-") }
                == 2)
        store.close()
        #expect(throws: HostError.self) {
            try SnapshotStore(self.folder, program: "p", process: "b", retained: 2)
        }
    }

    @Test("a member that returns is sent what it missed, and not the state")
    func catchingUp() async throws {
        let state = Payload([UInt8](repeating: 1, count: 1 << 20))
        func start(_ place: Int) async throws -> Group {
            let group = try await Group.join(
                settings(place), seeds: seeds, monitoring: monitoring, hasState: true)
            Task { for await case .stateWanted(let question) in group.events { question.answer(state) } }
            return group
        }
        func wait(for count: UInt64, at group: Group) async throws {
            for _ in 0..<6000 where try await group.numbers.delivered < count {
                try await Task.sleep(for: .milliseconds(20))
            }
            try #require(try await group.numbers.delivered == count)
        }
        async let starting = (start(0), start(1), start(2))
        let (first, second, third) = try await starting
        try await first.multicast(Payload("before"))
        try await wait(for: 1, at: third)
        await third.leave()
        try await first.multicast(Payload("missed"))
        let returned = try await start(2)
        try await wait(for: 2, at: returned)
        #expect(try await returned.numbers.receivedStateBytes < 1024)
        #expect(try await first.numbers.receivedStateBytes + second.numbers.receivedStateBytes > 1 << 20)
        for group in [first, second, returned] { await group.close() }
    }
}

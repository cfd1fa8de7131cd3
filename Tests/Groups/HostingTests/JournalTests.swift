import Automata
import Foundation
import GroupCommunication
import Multicast
import RollbackRecovery
import SpaceTime
import Testing

@testable import Hosting

@Suite("Journals", .serialized) final class JournalTests {
    private static let names = ["anna", "bob", "carol"]
    private let folder = NSTemporaryDirectory() + "synod-journals-\(UUID().uuidString)"

    init() throws {
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
    }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    private func settings(_ name: String) -> HostSettings {
        var settings = HostSettings(cluster: "written", listening: "127.0.0.1:0")
        (settings.name, settings.journal) = (name, "\(folder)/\(name)")
        return settings
    }

    /// A process that waits for its turn on a busy machine is not left out.
    private var monitoring: MonitoredGroupMember.Monitoring {
        var monitoring = MonitoredGroupMember.Monitoring()
        monitoring.timeout = .seconds(10)
        return monitoring
    }

    private func run() throws -> SpaceTimeRun {
        try SpaceTimeRun(
            reading: Self.names.map { ($0, try String(contentsOfFile: "\(folder)/\($0)", encoding: .utf8)) })
    }

    @Test("every delivery is linked to its multicast", arguments: MulticastOrder.allCases)
    func group(order: MulticastOrder) async throws {
        var members: [Group] = []
        for name in Self.names {
            let seeds = members.isEmpty ? [] : [try await members[0].address]
            members.append(
                try await Group.join(
                    settings(name), seeds: seeds, member: .init(order: order, window: 64),
                    monitoring: monitoring))
        }
        var first = members[0].events.makeAsyncIterator()
        while let event = await first.next() {
            if case .installed(let view, as: _) = event, view.members.count == 3 { break }
        }
        // More than may be under way, so that some are refused at first.
        for number in 1...200 { for member in members { try await member.multicast(Payload("\(number)")) } }
        for member in members {
            var events = member === members[0] ? first : member.events.makeAsyncIterator()
            var count = 0
            while count < 600, let event = await events.next() {
                if case .delivered = event { count += 1 }
            }
        }
        for member in members { await member.close() }
        let run = try run()
        #expect(run.processes == Self.names && run.title == "written")
        let deliveries = run.events.filter { $0.sentence.contains(" delivers ") }
        #expect(deliveries.count == 1800 && deliveries.allSatisfy { $0.received.count == 1 })
        #expect(run.messages.count == 1800)
        for delivery in deliveries {
            let label = delivery.received.first.map { run.messages[$0].label } ?? ""
            #expect(delivery.sentence.hasSuffix("\"\(label)\""))
        }
    }

    @Test("a program's snapshots are consistent cuts through what was written down, also after it went back")
    func program() async throws {
        var programs: [Program] = []
        for name in Self.names {
            let seeds = programs.isEmpty ? [] : [try await programs[0].address]
            var process = RecoverableProcess.Settings()
            process.monitoring = monitoring
            programs.append(try await Program.join(settings(name), seeds: seeds, process: process))
        }
        let (returns, returned) = AsyncStream.makeStream(of: Void.self)
        try await withThrowingTaskGroup(of: Void.self) { tasks in
            for (name, program) in zip(Self.names, programs) {
                // Passes on what it is given, for ever.
                tasks.addTask {
                    var others: [Program.Peer] = []
                    for await event in program.events {
                        switch event {
                        case .installed(let all):
                            others = all.filter { $0.name != name }
                            if all.count == 3 {
                                for other in others { try await program.send(Payload("token"), to: other) }
                            }
                        case .received(let token, from: _):
                            if let other = others.randomElement() { try await program.send(token, to: other) }
                        case .stateWanted(let question): question.answer(Payload("here"))
                        case .wentBack: returned.yield()
                        case .waits, .excluded: break
                        }
                    }
                }
            }
            var latest: ProgramSnapshot?
            for _ in 0..<1_000 where latest?.processes.count != 3 || latest?.messageBytes == 0 {
                latest = try? await programs[1].snapshot()
            }
            try await programs[2].goBack(to: try #require(latest))
            // A snapshot that a process asks for before it has gone back ends with its return.
            for await _ in returns.prefix(3) {}
            for program in programs { _ = try await program.snapshot() }
            for program in programs { await program.close() }
        }
        let run = try run()
        #expect(run.cuts.count >= 4 && run.isKept == true)
        #expect(run.events.count { $0.sentence.contains("goes back to") } == 3)
        // What was on its way in the snapshot was sent before, and comes again.
        let received = run.events.filter { $0.sentence.contains(" receives ") }
        #expect(received.count { $0.received.isEmpty } < 8 && received.count > 20)
    }

    @Test(
        "a file that has become large makes room for a new one, and one that cannot be written is told of at once"
    )
    func files() async throws {
        let path = "\(folder)/long"
        let file = try JournalFile(path)
        let line = [UInt8](repeating: 0x20, count: JournalFile.limit / 2)
        for _ in 1...3 { try file.append(line) }
        let sizes = try ["", ".old"].map {
            try FileManager.default.attributesOfItem(atPath: path + $0)[.size] as? Int
        }
        #expect(sizes == [JournalFile.limit / 2, JournalFile.limit])
        try FileManager.default.removeItem(atPath: folder)
        await #expect(throws: HostError.unusableFile("open \(folder)/anna: No such file or directory")) {
            try await Group.join(settings("anna"), seeds: [])
        }
    }

    @Test("payloads are shown as text, where they are, and not for long")
    func labels() {
        #expect(Journal.label(Payload("one\ntwo")) == "one two")
        #expect(Journal.label(Payload([1, 2, 255])) == "3 bytes")
        #expect(
            Journal.label(Payload(String(repeating: "ü", count: 40))) == String(repeating: "ü", count: 29)
                + "…")
    }
}

import Automata
import Foundation
import Multicast
import Paxos
import Testing

@testable import Hosting

/// Tells all others what it is asked to, and reports what it is told. What is lost it says again.
private struct Teller: Participant {
    enum Message: Hashable, Sendable, WireForm {
        case word(Payload)
        case heard(Payload)

        func append(to form: inout ByteForm) {
            switch self {
            case .word(let word):
                form.append(1 as UInt8)
                form.append(word)
            case .heard(let word):
                form.append(2 as UInt8)
                form.append(word)
            }
        }

        init(from reader: inout ByteFormReader) throws {
            switch try reader.byte() {
            case 1: self = .word(try reader.payload())
            case 2: self = .heard(try reader.payload())
            default: throw ByteFormError.malformed
            }
        }
    }
    enum Timer: Hashable, Sendable { case again }
    enum Report: Hashable, Sendable { case told(Payload, by: ProcessID) }
    typealias Request = Payload
    typealias Input = ParticipantInput<Message, Timer, Payload>
    typealias Output = ParticipantOutput<Message, Timer, Report, Never>

    static let protocolVersion: UInt64 = 1

    let place: Place
    private var open: [(word: Payload, receiver: ProcessID)] = []
    private var told: [Payload] = []

    init(_ place: Place) { self.place = place }

    mutating func step(_ input: Input, at now: Instant, into outputs: inout [Output]) {
        switch input {
        case .start: outputs.append(.setTimer(.again, after: .milliseconds(50) ... .milliseconds(50)))
        case .timerFired(.again):
            for (word, receiver) in open { outputs.append(.send(.word(word), to: receiver)) }
            outputs.append(.setTimer(.again, after: .milliseconds(50) ... .milliseconds(50)))
        case .requested(let word):
            for other in place.contacts {
                open.append((word, other))
                outputs.append(.send(.word(word), to: other))
            }
        case .received(.word(let word), let sender):
            outputs.append(.send(.heard(word), to: sender))
            guard !told.contains(word) else { return }
            told.append(word)
            outputs.append(.report(.told(word, by: sender)))
        case .received(.heard(let word), let sender): open.removeAll { $0 == (word, sender) }
        }
    }
}

/// Counts what it is asked to, and tells the others how far it has come once that is durable.
private struct Tally: Participant {
    struct Count: Hashable, Sendable, WireForm {
        var value: UInt64
        init(_ value: UInt64) { self.value = value }
        func append(to form: inout ByteForm) { form.append(value) }
        init(from reader: inout ByteFormReader) throws { value = try reader.word() }
    }
    enum Timer: Hashable, Sendable { case again }
    enum Request: Hashable, Sendable { case count }
    enum Report: Hashable, Sendable {
        case own(UInt64)
        case heard(UInt64)
    }
    typealias Message = Count
    typealias Input = ParticipantInput<Count, Timer, Request>
    typealias Output = ParticipantOutput<Count, Timer, Report, Count>

    static let protocolVersion: UInt64 = 1

    let place: Place
    private var own = Count(0)
    private var heard = Count(0)

    init(_ place: Place) { self.place = place }

    mutating func recover(_ kept: Count) { own = kept }

    mutating func step(_ input: Input, at now: Instant, into outputs: inout [Output]) {
        switch input {
        case .requested:
            own.value += 1
            outputs += [.keep(own), .report(.own(own.value))]
            tell(&outputs)
        case .start, .timerFired: tell(&outputs)
        case .received(let count, _):
            guard heard.value < count.value else { return }
            heard = count
            outputs.append(.report(.heard(count.value)))
        }
    }

    private func tell(_ outputs: inout [Output]) {
        for other in place.contacts { outputs.append(.send(own, to: other)) }
        outputs.append(.setTimer(.again, after: .milliseconds(50) ... .milliseconds(50)))
    }
}

@Suite("A participant on sockets", .serialized) struct ParticipantHostTests {
    private func start(_ address: HostAddress, among all: [HostAddress]) async throws -> ParticipantHost<
        Teller
    > {
        try await ParticipantHost.start(HostSettings(cluster: "tellers", listening: address), among: all) {
            Teller($0)
        }
    }

    @Test("processes find each other whoever starts first, and what one sends the others are given")
    func talk() async throws {
        let all = unusedAddresses(3)
        async let one = start(all[0], among: all)
        async let two = start(all[1], among: all)
        try await Task.sleep(for: .milliseconds(100))
        let hosts = [try await start(all[2], among: all), try await one, try await two]
        let names = Set(hosts.map(\.place.process))
        for host in hosts { #expect(Set(host.place.contacts + [host.place.process]) == names) }

        try await hosts[0].ask(Payload("hello"))
        for host in hosts.dropFirst() {
            var reports = host.reports.makeAsyncIterator()
            #expect(await reports.next() == .told(Payload("hello"), by: hosts[0].place.process))
        }
        for host in hosts { await host.close() }
        var reports = hosts[1].reports.makeAsyncIterator()
        #expect(await reports.next() == nil)
        await #expect(throws: HostError.hasStopped) { try await hosts[1].ask(Payload("more")) }
    }

    @Test("who waits for others that never come can be cancelled, and lets go of its address")
    func cancelled() async throws {
        let all = unusedAddresses(2)
        let waiting = Task { try await start(all[0], among: all) }
        try await Task.sleep(for: .milliseconds(300))
        waiting.cancel()
        await #expect(throws: HostError.hasStopped) { try await waiting.value }
        async let again = start(all[0], among: all)
        async let other = start(all[1], among: all)
        for host in [try await again, try await other] { await host.close() }
    }

    @Test("who keeps something comes back as who it was, also while the others are away")
    func recovery() async throws {
        let all = unusedAddresses(2)
        let folder = FileManager.default.temporaryDirectory.appending(path: "tally-\(UUID())").path
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: folder) }
        func start(_ index: Int, keepingIn file: String?) async throws -> ParticipantHost<Tally> {
            try await ParticipantHost.start(
                HostSettings(cluster: "tallies", listening: all[index]), among: all, keepingIn: file
            ) { Tally($0) }
        }
        await #expect(throws: HostError.self) { try await start(0, keepingIn: nil) }

        async let first = start(0, keepingIn: folder + "/0")
        async let second = start(1, keepingIn: folder + "/1")
        let hosts = [try await first, try await second]
        var reports = hosts[0].reports.makeAsyncIterator()
        for count in 1...40 as ClosedRange<UInt64> {
            try await hosts[0].ask(.count)
            #expect(await reports.next() == .own(count))
        }
        for host in hosts { await host.close() }

        let again = try await start(0, keepingIn: folder + "/0")
        #expect(again.place == hosts[0].place)
        await #expect(throws: HostError.self, "two would overwrite each other's promises") {
            try await start(0, keepingIn: folder + "/0")
        }
        try await again.ask(.count)
        reports = again.reports.makeAsyncIterator()
        #expect(await reports.next() == .own(41))
        let other = try await start(1, keepingIn: folder + "/1")
        #expect(other.place == hosts[1].place)
        // The restarted process announced its recovered count before it counted on. Its link keeps messages
        // while it waits to reconnect, so that announcement may still arrive first.
        var heard = other.reports.makeAsyncIterator()
        var report = await heard.next()
        if report == .heard(40) { report = await heard.next() }
        #expect(report == .heard(41))
        for host in [again, other] { await host.close() }

        var bytes = try Data(contentsOf: URL(filePath: folder + "/0"))
        bytes[12] ^= 1
        try bytes.write(to: URL(filePath: folder + "/0"))
        await #expect(throws: HostError.self) { try await start(0, keepingIn: folder + "/0") }
    }

    @Test("groups that overlap hear what they share in one order")
    func skeen() async throws {
        let all = unusedAddresses(3)
        func start(_ index: Int) async throws -> ParticipantHost<SkeenMulticast> {
            try await ParticipantHost.start(
                HostSettings(cluster: "overlapping", listening: all[index]), among: all
            ) { place in
                var names = place.contacts
                names.insert(place.process, at: index)
                // Each lacks one process.
                return SkeenMulticast(
                    process: place.process, groups: names.map { absent in names.filter { $0 != absent } })
            }
        }
        async let first = start(0)
        async let second = start(1)
        async let third = start(2)
        let hosts = [try await first, try await second, try await third]
        let names = hosts.map(\.place.process)
        #expect(hosts[1].place.contacts == [names[0], names[2]])

        // Everybody says thirty things to the groups in turn, and every third to all.
        for number in 0..<30 {
            for host in hosts {
                try await host.ask(
                    .multicast(Payload("\(number)"), to: number % 3 == 2 ? [0, 1, 2] : [number % 3]))
            }
        }
        var heard: [[MulticastID]] = []
        for host in hosts {
            var ids: [MulticastID] = []
            // Of what is for one group alone the third process hears all, and the others half.
            let wanted = 3 * (host.place.process == names[2] ? 30 : 20)
            var reports = host.reports.makeAsyncIterator()
            while ids.count < wanted, let report = await reports.next() {
                if case .delivered(let id, _) = report { ids.append(id) }
            }
            heard.append(ids)
        }
        for (one, other) in [(0, 1), (0, 2), (1, 2)] {
            let shared = Set(heard[one]).intersection(heard[other])
            #expect(shared.count >= 30)
            #expect(heard[one].filter(shared.contains) == heard[other].filter(shared.contains))
        }
        for host in hosts { await host.close() }
    }

    @Test("a decision outlives all who made it")
    func synod() async throws {
        let all = unusedAddresses(3)
        let folder = FileManager.default.temporaryDirectory.appending(path: "synod-\(UUID())").path
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: folder) }
        func start(_ index: Int) async throws -> ParticipantHost<SynodProcess> {
            try await ParticipantHost.start(
                HostSettings(cluster: "synod", listening: all[index]), among: all,
                keepingIn: "\(folder)/\(index)"
            ) { place in
                let voters = ([place.process] + place.contacts).sorted()
                return SynodProcess(process: place.process, configuration: Configuration(voters: voters))
            }
        }
        func decision(of host: ParticipantHost<SynodProcess>) async -> Payload? {
            for await case .decided(let value) in host.reports { return value }
            return nil
        }
        async let first = start(0)
        async let second = start(1)
        async let third = start(2)
        let hosts = [try await first, try await second, try await third]
        try await hosts[0].ask(.propose(Payload("blue")))
        for host in hosts { #expect(await decision(of: host) == Payload("blue")) }
        for host in hosts { await host.close() }

        // One stays away, and the others want something else.
        let again = [try await start(2), try await start(1)]
        for host in again { try await host.ask(.propose(Payload("red"))) }
        for host in again { #expect(await decision(of: host) == Payload("blue")) }
        for host in again { await host.close() }
    }

    @Test("a creation rule is refused, because it would have no effect") func creationRule() async {
        let address: HostAddress = "127.0.0.1:1"
        var settings = HostSettings(cluster: "ordered", listening: address)
        settings.creationRule = .firstSeed
        let error = await #expect(throws: GroupError.self) {
            _ = try await ParticipantHost<Tally>.start(settings, among: [address]) { _ in
                fatalError("it must not start")
            }
        }
        #expect(error?.description.contains("creation rule") == true)
    }
}

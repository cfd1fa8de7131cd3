import Automata
import Coordination
import Foundation
import Member
import NIOPosix
import Paxos
import PeerLinks
import Replica
import Synchronization
import Testing
import WriteAheadLog

@testable import Runtime

/// Threads that send and take in checkpoints may be late right after they have told how one ended. These hosts make them so:
/// `tell` acts on the news at once, and returns when something has come of that.
@Suite("Checkpoints in a row") struct CheckpointTransferTests {
    private static let cluster: UInt64 = 7
    private static let (sender, receiver) = (ProcessID(1), ProcessID(2))
    private static let formation = Formation(nonce: 9, founders: [])

    /// What one side has told so far.
    private final class News: Sendable {
        private let told = Mutex([HostInput]())

        func add(_ input: HostInput) -> Int {
            told.withLock { told in
                told.append(input)
                return told.count
            }
        }

        var count: Int { told.withLock(\.count) }
        func wait(for count: Int) -> Bool { eventually { self.count >= count } }

        var successes: Int {
            told.withLock { $0.count { if case .checkpointSent(_, true) = $0 { true } else { false } } }
        }
    }

    /// The exporter, for its own news to reach.
    private final class Handle: Sendable {
        let exporter = Mutex<CheckpointExporter?>(nil)
    }

    /// Both sides in one process, with the exporter's requests set off by its own news.
    @Test("each request for a checkpoint is answered, also one that the answer to the last brings about")
    func inARow() throws {
        let rounds = 5
        let directory = NSTemporaryDirectory() + "synod-transfer-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let loops = MultiThreadedEventLoopGroup(numberOfThreads: 2)
        defer { try? loops.syncShutdownGracefully() }
        let (times, report) = (LinkTimes(electionTimeout: .milliseconds(500)), Reporter())

        let (arrived, sent) = (News(), News())
        let data = try DataDirectory.open(directory)
        defer { data.close() }
        let folders = try StoreFolders(data) { _ in MemoryStore() }
        let importer = CheckpointImporter(stores: folders, report: report) { input in
            let number = arrived.add(input)
            guard case .checkpointArrived(let arrival) = input else { return }
            arrival.end(true, "")
            if number < rounds { _ = arrived.wait(for: number + 1) }
        }
        defer { importer.stop() }

        let formation = OwnFormation(disk: DiskID(1), formation: Self.formation)
        let network = PeerNetwork(
            clusterID: Self.cluster, own: Self.receiver, formation: formation, loop: loops.next(),
            frameLimit: 1 << 20, times: times, encryption: nil, host: Mailbox(capacity: .max),
            checkpoints: importer, instruments: Instruments(), report: report)
        defer { network.close() }
        let port = TestPorts.take()
        let url = try PeerURL("http://127.0.0.1:\(port)")
        try network.listen(on: [url])
        network.use(members: [.init(id: Self.sender, name: "sender", peerURLs: [])])

        let store = MemoryStore()
        try store.write { transaction in
            try AppliedState.setSlot(3, in: transaction)
            try AppliedState.setConfiguration(
                ConfigurationCodec.encode(Configuration(voters: [Self.sender, Self.receiver])),
                in: transaction)
        }
        let handle = Handle()
        let exporter = CheckpointExporter(
            store: CurrentStore(store), loop: loops.next(), clusterID: Self.cluster, own: Self.sender,
            formation: formation, times: times, encryption: nil, instruments: Instruments(), report: report
        ) { input in
            guard sent.add(input) < rounds else { return }
            handle.exporter.withLock { $0 }?.export(to: Self.receiver, by: .dialling(url))
        }
        handle.exporter.withLock { $0 = exporter }
        defer { exporter.stop() }

        exporter.export(to: Self.receiver, by: .dialling(url))
        #expect(sent.wait(for: rounds), "\(sent.count) of \(rounds) requests were answered")
        #expect(sent.successes == rounds, "a checkpoint was refused beside one that was complete")
    }
}

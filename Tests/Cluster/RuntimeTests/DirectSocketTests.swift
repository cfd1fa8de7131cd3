import Automata
import Coordination
import Foundation
import NIOCore
import NIOPosix
import Paxos
import PeerLinks
import Replica
import Testing
import WriteAheadLog

@testable import Runtime

@Suite("Writes to a peer that bypass the event loop") struct DirectSocketTests {
    private static let (sender, receiver) = (ProcessID(1), ProcessID(2))

    @Test("a direct write waits for the channel's, and the socket outlives the channel")
    func orderAndLifetime() throws {
        let loops = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        defer { try? loops.syncShutdownGracefully() }
        var ends: [Int32] = [0, 0]
        try #require(socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0, &ends) == 0)
        defer { close(ends[1]) }
        let channel = try ClientBootstrap(group: loops).withConnectedSocket(ends[0]).wait()
        var socket = try channel.eventLoop.submit { DirectSocket(channel) }.wait()
        func write(_ byte: UInt8) -> Int? { [byte].withUnsafeBytes { socket?.write($0) } }

        #expect(write(1) == 1)
        socket?.beginChannelWrite()
        #expect(write(2) == 0)
        socket?.endChannelWrite()
        try channel.close().wait()
        #expect(write(3) == 1)
        socket = nil
        var bytes = [UInt8](repeating: 0, count: 3)
        #expect(recv(ends[1], &bytes, 3, Int32(MSG_DONTWAIT)) == 2 && bytes == [1, 3, 0])
        #expect(eventually { recv(ends[1], &bytes, 3, Int32(MSG_DONTWAIT)) == 0 })
    }

    @Test("frames arrive whole and in order while the receiver stalls again and again")
    func stalledReceiver() throws {
        let directory = NSTemporaryDirectory() + "synod-direct-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let loops = MultiThreadedEventLoopGroup(numberOfThreads: 2)
        defer { try? loops.syncShutdownGracefully() }
        let data = try DataDirectory.open(directory)
        defer { data.close() }
        let folders = try StoreFolders(data) { _ in MemoryStore() }
        let importer = CheckpointImporter(stores: folders, report: Reporter()) { _ in }
        defer { importer.stop() }
        func network(of process: ProcessID) -> PeerNetwork {
            PeerNetwork(
                clusterID: 7, own: process,
                formation: OwnFormation(disk: DiskID(1), formation: Formation(nonce: 9, founders: [])),
                loop: loops.next(), frameLimit: 1 << 20, times: LinkTimes(electionTimeout: .seconds(60)),
                encryption: nil, host: Mailbox(capacity: .max), checkpoints: importer,
                instruments: Instruments(), report: Reporter())
        }
        let (sending, receiving) = (network(of: Self.sender), network(of: Self.receiver))
        defer { for network in [sending, receiving] { network.close() } }
        let url = "http://127.0.0.1:\(TestPorts.take())"
        try receiving.listen(on: [try PeerURL(url)])
        receiving.use(members: [.init(id: Self.sender, name: "sender", peerURLs: [])])
        sending.use(members: [.init(id: Self.receiver, name: "receiver", peerURLs: [url])])
        let connection = try #require(sending.link(to: Self.receiver)).connection(isBulk: false)
        try #require(eventually { connection.isConnected })

        func leases(_ number: Int) -> [LeaseID] {
            Array(repeating: LeaseID(Int64(number)), count: number % 500 == 0 ? 5_000 : 100 + number % 300)
        }
        var (sent, received, wrong) = (0, 0, 0)
        /// False if the connection's queue is full.
        func send() -> Bool {
            let renewals = PeerRenewals(leases(sent))
            connection.enqueue(PeerFrame.encoded(.renewals) { renewals.encode(into: &$0) })
            connection.flush(mayWrite: sent % 100 != 0)
            guard connection.takeDropped() == 0 else { return false }
            sent += 1
            return true
        }
        func receive() -> Bool {
            var inputs: [HostInput] = []
            receiving.host.take(into: &inputs, until: MonotonicClock.now() + .seconds(30))
            for case .received(let batch) in inputs {
                for case .renewals(let found) in batch.messages {
                    if found.first != LeaseID(Int64(received)) || found.count != leases(received).count {
                        wrong += 1
                    }
                    received += 1
                }
                batch.taken()
            }
            return !inputs.isEmpty
        }
        for _ in 0..<2 {
            while send() {}
            while received < sent, receive() {}
        }
        #expect(received == sent && wrong == 0)
    }
}

import Automata
import Coordination
import Foundation
import NIOPosix
import Paxos
import PeerLinks
import Replica
import Testing
import WriteAheadLog

@testable import Runtime

@Suite("The response to a peer's handshake") struct PeerVerdictTests {
    @Test("a member that has no member list yet does not claim that the peer is missing from it")
    func beforeTheMemberList() throws {
        let directory = NSTemporaryDirectory() + "synod-verdict-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let data = try DataDirectory.open(directory)
        defer { data.close() }
        let folders = try StoreFolders(data) { _ in MemoryStore() }
        let importer = CheckpointImporter(stores: folders, report: Reporter()) { _ in }
        defer { importer.stop() }
        let (own, peer) = (ProcessID(1), ProcessID(2))
        let network = PeerNetwork(
            clusterID: 7, own: own,
            formation: OwnFormation(disk: DiskID(1), formation: Formation(nonce: 9, founders: [])),
            loop: MultiThreadedEventLoopGroup.singleton.next(), frameLimit: 1 << 20,
            times: LinkTimes(electionTimeout: .seconds(60)), encryption: nil, host: Mailbox(capacity: .max),
            checkpoints: importer, instruments: Instruments(), report: Reporter())
        defer { network.close() }
        let greeting = PeerGreeting(
            purpose: .messages, clusterID: 7, sender: peer, receiver: own, formation: 9)

        #expect(network.judge(greeting).verdict == .notFormed)
        network.use(members: [.init(id: own, name: "own", peerURLs: [])])
        #expect(network.judge(greeting).verdict == .strangeSender)
        network.admitWithoutConnecting(peer)
        #expect(network.judge(greeting).verdict == .welcome)
    }
}

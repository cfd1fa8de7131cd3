import Automata
import Coordination
import Member
import NIOCore
import NIOPosix
import PeerLinks

/// Asks another member for a checkpoint, on behalf of a member that cannot start without one.
///
/// This member connects and sends a handshake of type `checkpointRequest`. The other member checks it like any
/// peer's, and then uses the connection as if it had opened it to send a checkpoint.
struct CheckpointFetcher {
    static let interrupted = ServerError(.failed, "the repair of the store was interrupted")

    let options: ServerOptions
    let identity: Identity
    let formation: OwnFormation
    let keys: DialbackKeys
    let folders: StoreFolders
    let loop: any EventLoop
    let instruments: Instruments
    let report: Reporter

    /// Returns nil, and logs why, if the peer does not deliver. The checkpoint is on disk but not yet active.
    func fetch(from peer: Identity.Member, _ wait: StoreRepair.Wait) throws -> CheckpointArrival? {
        report.names.use(identity.members + [peer])
        for url in AddressHints(members: options.initialCluster).urls(of: peer) {
            guard wait(0) else { throw Self.interrupted }
            if let arrival = try fetch(from: peer.id, at: url, wait) { return arrival }
        }
        return nil
    }

    /// `peers` and the members that they know, because the membership may have changed while this member was down.
    func currentMembers(asking peers: [Identity.Member]) -> [Identity.Member] {
        let urls = Set(PeerURL.valid(in: peers.flatMap(\.peerURLs) + (options.join?.urls ?? [])))
        let answers: [EventLoopFuture<Roster>] = urls.sorted { $0.description < $1.description }.map {
            PeerInquiry.roster(asking: $0, by: options.peerEncryption, on: loop, within: .seconds(2))
        }
        let latest: Roster? = answers.compactMap { try? $0.wait() }.filter {
            $0.clusterID == identity.clusterID
        }
        .max { $0.epoch < $1.epoch }
        let listed: [Identity.Member] = (latest?.members ?? []).filter { $0.id != identity.memberID }
        return listed + peers.filter { peer in !listed.contains { $0.id == peer.id } }
    }

    private func fetch(from peer: ProcessID, at url: PeerURL, _ wait: StoreRepair.Wait) throws
        -> CheckpointArrival?
    {
        let events: Mailbox<HostInput> = Mailbox(capacity: .max)
        let importer = CheckpointImporter(
            stores: folders, families: options.families, report: report
        ) { events.send($0) }
        let network = PeerNetwork(
            clusterID: identity.clusterID, own: identity.memberID, formation: formation, loop: loop,
            frameLimit: 2 * options.limits.commandBytes,
            times: LinkTimes(electionTimeout: options.electionTimeout),
            encryption: options.peerEncryption, host: events, checkpoints: importer, instruments: instruments,
            commands: CommandVersions(of: options.families), report: report)
        network.admitWithoutConnecting(peer)
        defer {
            importer.stop()
            network.close()
        }
        let greeting = PeerGreeting(
            purpose: .checkpointRequest, clusterID: identity.clusterID, sender: identity.memberID,
            receiver: peer,
            formation: formation.known?.nonce ?? 0, key: keys.own(for: peer))
        do {
            let channel: any Channel = try PeerRoute.dialling(url).connect(
                network.bootstrap, for: PeerInboundHandler(network, callingBack: greeting),
                by: options.peerEncryption
            ).wait()
            channel.closeFuture.whenComplete { _ in events.send(.stop) }
        } catch {
            report(
                .warning,
                "cannot ask \(member: peer) at \(url) for a checkpoint: \(reason(of: error), as: "error")")
            return nil
        }
        var inputs: [HostInput] = []
        while inputs.isEmpty {
            guard wait(0) else { throw Self.interrupted }
            events.take(into: &inputs, until: MonotonicClock.now() + .milliseconds(100))
        }
        // If the connection closed after the last piece, the import still completes.
        importer.stop()
        var later: [HostInput] = []
        events.close(into: &later)
        for case .checkpointArrived(let arrival) in inputs + later {
            arrival.end(true, "")
            return arrival
        }
        report(
            .warning,
            "no complete checkpoint from \(member: peer) was stored. If no line before this one gives the reason, "
                + "that member is not responding")
        return nil
    }
}

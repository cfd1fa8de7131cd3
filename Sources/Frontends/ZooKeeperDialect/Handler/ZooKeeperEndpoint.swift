import Automata
import Coordination
import Endpoints
import Listening
import NIOCore

/// One event loop's part of the server for ZooKeeper's clients: its connections and what they watch.
///
/// One watcher of the whole tree tells all of them what has changed. Used on its event loop only.
final class ZooKeeperEndpoint: Endpoint, @unchecked Sendable {
    let server: ZooKeeperServer
    let settings: ZooKeeperSettings
    private let shell: EndpointShell
    var board = WatchBoard()
    var traffic = TrafficRecord()
    private(set) var connections: [UInt32: ClientConnection] = [:]

    /// The connections that wait for the leader to confirm a renewal.
    var renewing: [UInt32: ClientConnection] = [:]

    private var feed = TreeFeed()
    private var lastConnection: UInt32 = 0
    private var awaitingFeed: [ClientConnection] = []
    private var withOutput: [ClientConnection] = []
    /// What was heard over connections that have ended since sessions were last looked after.
    private var heardBeforeEnd: [LeaseID] = []
    /// The handshakes since then that try to resume a session.
    private var resumptions: [ConnectRequest] = []
    private var repair = ClusterConfiguration.Repair()

    /// In which connections read, while they do.
    private(set) var view: TreeView?
    /// Of the view of the latest turn, and of all that is applied.
    private(set) var treeRevision: Int64 = 0
    /// The result of `appliedTreeRevision` for the batch of deliveries that is being handled.
    private var batchTreeRevision: Int64?
    /// The last result of `access(of:after:)`, which all watchers of a change ask for in turn.
    private var lastAccess: (path: [UInt8], revision: Int64, entries: [AccessEntry]?)?
    var revision: Int64 { service.status.revision }
    /// What the watches here have heard of: every change of the tree up to this revision.
    var told: Int64 { feed.told }
    var wallTime: Int64 { server.wallTime() }
    /// When the input arrived that is being handled.
    var now: Instant { .zero + .milliseconds(UInt64(traffic.now)) }

    private static let treeWatcher = WatcherID(1)

    init(server: ZooKeeperServer, eventLoop: any EventLoop) {
        self.server = server
        settings = server.settings
        shell = EndpointShell(server.service, on: eventLoop)
        shell.open(for: self)
    }

    var eventLoop: any EventLoop { shell.eventLoop }
    private var service: any CoordinationService { shell.service }

    // MARK: Connections

    func connect(from address: String, _ socket: any ClientSocket) -> ClientConnection {
        lastConnection &+= 1
        let connection = ClientConnection(number: lastConnection, endpoint: self, address: address)
        connection.socket = socket
        connections[lastConnection] = connection
        return connection
    }

    func remove(_ connection: ClientConnection) {
        connection.unwatchAll()
        connections[connection.number] = nil
        renewing[connection.number] = nil
        guard connection.wasHeard, connection.sessionTimeout > 0, !connection.isReadOnly else { return }
        heardBeforeEnd.append(connection.actor.session.lease(over: connection.actor.attachment))
    }

    /// A handshake counts as a ping. Resuming a session is a write, which may have to wait behind a large command.
    func noteHandshake(_ request: ConnectRequest) {
        if request.session != nil { resumptions.append(request) }
    }

    func releaseHandshakes() {
        for connection in Array(connections.values) {
            if case .held(let request) = connection.phase { connection.beginHandshake(request) }
        }
        flush()
    }

    func close() {
        guard !shell.isClosed else { return }
        for connection in Array(connections.values) { connection.end() }
        shell.close()
    }

    func noteOutput(of connection: ClientConnection) { withOutput.append(connection) }

    // MARK: Towards the service

    func submit(_ request: ServiceRequest, for connection: ClientConnection, _ number: UInt32) {
        shell.submit(request, for: connection, tag: Int(number))
    }

    /// The connection has something to read: it is given a view before the turn is over.
    func awaitView(_ connection: ClientConnection) { shell.awaitView(connection) }

    /// Passes on what has gathered in a turn: reads, requests to the service, and what the clients are told.
    func flush() { shell.flush() }

    func beginReads(in reader: any OrderedReader) throws {
        let view = try TreeView(reader, openView: service.openView)
        treeRevision = view.revision
        self.view = view
    }

    func endReads() { view = nil }

    /// The revision of a tree that contains everything the service has delivered so far. `treeRevision` may
    /// be older, because only reads advance it. The store is read at most once per batch of deliveries.
    func appliedTreeRevision() throws -> Int64 {
        let revision = try batchTreeRevision ?? service.read { try TreeReader($0).revision() }
        batchTreeRevision = revision
        return revision
    }

    /// The present ACL of a znode whose watchers are to hear of `change`. Nil if the znode does not exist.
    func access(of path: [UInt8], after change: TreeChange) throws -> [AccessEntry]? {
        if let view { return try view.node(at: path, withData: false)?.access }
        if let lastAccess, lastAccess.revision == change.revision, lastAccess.path == path {
            return lastAccess.entries
        }
        let entries: [AccessEntry]? = try service.read {
            try TreeReader($0).node(at: path, withData: false)?.access
        }
        lastAccess = (path, change.revision, entries)
        return entries
    }

    func onFlush() {
        let touched = withOutput
        withOutput.removeAll(keepingCapacity: true)
        for connection in touched where connection.output.bytes.count > 0 {
            connection.socket?.flush(endsAfterwards: connection.hasEnded)
        }
    }

    func note(failedReading error: any Error) { service.note(failedReading: error) }

    /// Reads on another thread, for one connection one thing at a time.
    func inBackground(
        for connection: ClientConnection, _ number: UInt32, revision: Int64,
        _ body: @escaping @Sendable () throws -> ZooKeeperReply
    ) {
        let waiting = NIOLoopBound(connection, eventLoop: eventLoop)
        server.reads.submit(for: ObjectIdentifier(connection), deliveringTo: eventLoop) { [self] in
            let reply = Result { try body() }
            eventLoop.execute {
                self.traffic.readClock()
                waiting.value.onRead(number, reply, revision: revision)
                self.flush()
            }
        }
    }

    // MARK: From the service

    func onDeliveries(_ deliveries: [ServiceDelivery]) {
        guard !shell.isClosed else { return }
        traffic.readClock()
        batchTreeRevision = nil
        for delivery in deliveries {
            switch delivery {
            case .answer(let token, let answer): shell.answer(token, answer)
            case .events(let watcher, let batch):
                onChanges(batch)
                shell.consumed(bytes: batch.bytes, watcher)
            case .watchCompacted: restartFeed()
            case .progress, .leaderLost: break
            }
        }
        flush()
    }

    // MARK: What the watches hear

    /// There is somebody who watches.
    func beginFeed() {
        guard !feed.isRunning else { return }
        startFeed(after: treeRevision)
    }

    private func startFeed(after revision: Int64) {
        feed = TreeFeed(told: revision, isRunning: true)
        var specification = WatchSpecification(
            range: KeyRange(key: [0], end: []), startRevision: revision + 1)
        specification.space = .tree
        shell.watch(specification, as: Self.treeWatcher)
    }

    private func onChanges(_ batch: WatchBatch) {
        do {
            for event in batch.events {
                let change = try TreeChange(event)
                for connection in board.concerned(by: change.path) { connection.onChange(change) }
            }
        } catch { return note(failedReading: error) }
        feed.told = batch.revision
        let waiting = awaitingFeed
        awaitingFeed.removeAll(keepingCapacity: true)
        for connection in waiting { connection.onFeed() }
    }

    func awaitFeed(_ connection: ClientConnection) { awaitingFeed.append(connection) }

    /// This process was too far behind for history: clients set their watches anew on another connection, and are told then
    /// what has become of them.
    private func restartFeed() {
        feed = TreeFeed()
        for connection in Array(connections.values) where !connection.watches.isEmpty { connection.end() }
    }

    // MARK: Sessions

    /// Keeps the sessions alive that were heard, and ends connections whose session is over or goes on elsewhere. Called
    /// several times in the shortest timeout.
    func lookAfterSessions() {
        guard !shell.isClosed, !connections.isEmpty || !heardBeforeEnd.isEmpty || !resumptions.isEmpty
        else { return }
        traffic.readClock()
        endSilentStrangers(at: traffic.now)
        // Of one that is over, or goes on elsewhere, the lease is gone.
        var heard = heardBeforeEnd
        heardBeforeEnd.removeAll()
        do {
            try service.read { reader in
                let tree = TreeReader(reader)
                heard += try leasesBeingResumed(in: tree)
                for connection in Array(connections.values)
                where connection.isOpen && !connection.isReadOnly {
                    guard let session = try tree.session(connection.actor.session),
                        session.attachment == connection.actor.attachment
                    else {
                        // It may have asked for this end, and is answered first.
                        guard connection.requests.isSettled else { continue }
                        if connection.lastRevision == nil {
                            connection.note(
                                .lostConnection,
                                "was disconnected: the session ended or moved to another connection")
                        }
                        // What went with the session its client may watch: it is told of that first.
                        let last = try connection.lastRevision ?? tree.revision()
                        connection.lastRevision = last
                        if connection.watches.isEmpty || told >= last { connection.endAfterOutput() }
                        continue
                    }
                    if settings.authorizer.traffic.endingSessions.contains(.zookeeper(session.id)) {
                        connection.note(.lostConnection, "was disconnected: an administrator has ended it")
                        connection.end()
                        continue
                    }
                    if connection.wasHeard { heard.append(session.lease) }
                    connection.wasHeard = false
                    connection.renewSessionForWatches()
                    connection.endIfSessionIsAboutToExpire()
                }
            }
        } catch { note(failedReading: error) }
        if !heard.isEmpty { shell.submit(.renewLeases(heard)) }
        flush()
    }

    private func leasesBeingResumed(in tree: TreeReader) throws -> [LeaseID] {
        for connection: ClientConnection in connections.values {
            if case .attaching(let request) = connection.phase { noteHandshake(request) }
        }
        return try exchange(&resumptions, with: []).compactMap { (request: ConnectRequest) -> LeaseID? in
            guard let id: SessionID = request.session, try tree.accepts(request.password, for: id) == true,
                !settings.authorizer.traffic.endingSessions.contains(.zookeeper(id))
            else { return nil }
            return try tree.session(id)?.lease
        }
    }

    /// Disconnects the clients that would otherwise rely on a session which this member cannot confirm.
    func checkQuorum() {
        guard !shell.isClosed else { return }
        traffic.readClock()
        server.quorum.tick(isNeeded: !connections.isEmpty, probingThrough: shell)
        let silence: TimeSpan = server.quorum.silence
        // A younger probe is most likely about to succeed, and not worth a look at every connection.
        let isSilent: Bool = silence >= .milliseconds(100)
        for connection in Array((isSilent ? connections : renewing).values) {
            connection.endIfUnconfirmed(silence: isSilent ? silence : .zero)
        }
        for connection in connections.values { connection.socket?.checkDelivery() }
        flush()
    }

    func endSilentStrangers(at now: Int64) {
        for connection in Array(connections.values) where now - connection.heardAt > settings.introductionTime
        {
            guard case .connecting = connection.phase else { continue }
            traffic.silentStrangers += 1
            connection.note(
                .handshake,
                "was disconnected: it did not request a session within \(settings.introductionTime) ms")
            connection.end()
        }
    }

    // MARK: What no client asks for

    private static let nodesPerCollection = 10_000

    /// Asks for the end of nodes that are due, which is judged once more where it is applied, and for the mirror that the
    /// operator wants.
    func lookAfterTree(servesClients: Bool = true) {
        let status = service.status
        guard !shell.isClosed, status.leaderID != 0, status.leaderID == status.memberID else { return }
        let now = wallTime
        server.reads.submit(for: ObjectIdentifier(self)) { [self] in
            do {
                let view = try service.openView()
                defer { view.close() }
                let tree = TreeReader(view)
                var commands: [TreeCommand] = []
                let due = try tree.due(at: now, limit: Self.nodesPerCollection)
                if !due.isEmpty { commands.append(.collect(due, at: now)) }
                if let mirror = settings.mirror, try tree.mirror() != mirror {
                    if let key: [UInt8] = try MirroredKeys(prefix: mirror)?.firstClientKey(in: view) {
                        settings.notice(
                            "not starting the mirror of --zookeeper-mirror, because etcd keys such as "
                                + "\(AuditEvent.quoted(bytes: key)) exist under its prefix; delete them or choose another prefix"
                        )
                    } else {
                        commands.append(.mirror(mirror))
                    }
                }
                let missing =
                    servesClients
                    ? try ClusterConfiguration.missing(status, in: tree, file: settings.servers) : nil
                eventLoop.execute { [commands] in
                    self.submit(commands)
                    self.mendConfiguration(missing, at: now)
                }
            } catch { note(failedReading: error) }
        }
    }

    private func mendConfiguration(_ missing: [UInt8]?, at time: Int64) {
        switch repair.onLook(missing) {
        case .nothing: break
        case .lookAgain: eventLoop.scheduleTask(in: .seconds(5)) { self.lookAfterTree() }
        case .say(let lines): submit([.configure(lines, at: time)])
        }
    }

    private func submit(_ commands: [TreeCommand]) {
        for command in commands { shell.submit(.command(command.command)) }
        shell.flushAfterTurn()
    }

    func endConnections(of session: SessionID, before attachment: Int64) {
        for connection in Array(connections.values)
        where connection.actor.session == session && connection.actor.attachment < attachment {
            connection.end()
        }
    }

    func drawPassword() -> [UInt8] { server.drawPassword() }

    /// The configuration is the cluster's to say and not the tree's.
    func complete(_ node: inout TreeNode, at path: [UInt8]) {
        guard path == ClusterConfiguration.path else { return }
        ClusterConfiguration(service.status, node, file: settings.servers).show(in: &node)
    }
}

/// How far the watches of an event loop have heard of the tree.
private struct TreeFeed {
    var told: Int64 = 0
    var isRunning = false
}

import Automata
import GroupCommunication
import NIOCore
import NIOPosix

/// Carries messages between this process and others, over sockets, and knows who they are.
///
/// Everything happens on one event loop, with whose other work it takes turns; nothing is locked.
final class SocketHost: LinkHost {
    let loop: any EventLoop
    let settings: HostSettings
    private let protocolVersion: UInt64
    private let terms: String
    private(set) var me = ProcessID(0)
    private var formerNames: [ProcessID] = []
    /// Given the bytes of a message. What it throws ends the connection.
    var onMessage: (ByteBuffer, ProcessID) throws -> Void = { _, _ in }
    /// Says how a process stands that `Reunion` brings among others, to the one that asks. Nil for other
    /// processes.
    var onInquiry: ((HostEntry) -> Standing?)?

    private struct Way: Hashable {
        let receiver: ProcessID
        let lane: HostLane
    }

    /// An urgent frame of more bytes goes as freight.
    private static let urgentLimit = 32 << 10

    private(set) var encryption: (any LinkEncryption)?
    private var listener: (any Channel)?
    private var known: [ProcessID: HostEntry] = [:]
    private var asked: [ProcessID: Instant] = [:]
    /// For whom somebody wants to know who they are.
    private var sought: [ProcessID: [EventLoopPromise<HostEntry>]] = [:]
    private var links: [Way: HostLink] = [:]
    private var dirty: [HostLink] = []
    /// On which others speak, and whether that may be much.
    private var accepted: [ObjectIdentifier: (channel: any Channel, isBulk: Bool)] = [:]
    private var readsBulk = true
    private(set) var hasStopped = false
    /// Whether the process belongs to the others, and can take somebody in.
    var isIn = false
    /// The interval at which this process needs the heartbeats of others.
    var neededHeartbeat = HostEntry.About().heartbeat
    /// See `HostObservation.receivingFrom`.
    var receivingFrom: Set<ProcessID> = []
    /// Whether a process has connected to this one under its current ID.
    var wasReached: Bool { !accepted.isEmpty }

    /// - Parameters:
    ///   - protocolVersion: of what processes say to each other.
    ///   - terms: what all are to be told alike, in words; who says otherwise is refused.
    init(
        _ settings: HostSettings, protocolVersion: UInt64, terms: String = "", on loop: any EventLoop
    ) {
        self.terms = terms
        self.settings = settings
        self.protocolVersion = protocolVersion
        self.loop = loop
        Self.readyMemory
    }

    /// Frames are blocks that come and go, and glibc gives such back to the system, which clears them anew: a seventh of
    /// the processor's time of a busy group. It keeps twice as much as the largest block of its own that it has seen go
    /// (mallopt(3), M_MMAP_THRESHOLD), so one is taken and left, untouched.
    private static let readyMemory: Void = {
        _ = ByteBufferAllocator().buffer(capacity: 4 << 20)
    }()

    var now: Instant { Instant(nanoseconds: NIODeadline.now().uptimeNanoseconds) }

    /// Where others reach it, once it listens.
    var address: HostAddress {
        var address = settings.advertised ?? settings.listening
        if settings.advertised == nil, let port = listener?.localAddress?.port { address.port = port }
        return address
    }

    // MARK: Starting and stopping

    func listen() -> EventLoopFuture<Void> {
        do {
            encryption = try settings.encryption?.open(settings.notice)
        } catch { return loop.makeFailedFuture(error) }
        let host = NIOLoopBound(self, eventLoop: loop)
        return ServerBootstrap(group: loop)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            // Who is gone without a word, as with a cable, is noticed within half a minute: TCP_KEEPIDLE, TCP_KEEPINTVL and
            // TCP_KEEPCNT (tcp(7)).
            .childChannelOption(.socketOption(.so_keepalive), value: 1)
            .childChannelOption(.tcpOption(.init(rawValue: 4)), value: 10)
            .childChannelOption(.tcpOption(.init(rawValue: 5)), value: 5)
            .childChannelOption(.tcpOption(.init(rawValue: 6)), value: 4)
            // Where much arrives it is read at once, so that few frames come in pieces, as far as it stays in a processor's cache.
            .childChannelOption(
                .recvAllocator,
                value: AdaptiveRecvByteBufferAllocator(minimum: 1 << 10, initial: 8 << 10, maximum: 256 << 10)
            )
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    let frames = FrameReader(limit: HostSettings.greetingLimit)
                    try channel.pipeline.syncOperations.addHandlers([
                        SocketErrorHandler(), AcceptedDoor(host.value), frames,
                        AcceptedHandler(host.value, frames),
                    ])
                }
            }
            .bind(host: settings.listening.host, port: settings.listening.port)
            .flatMapErrorThrowing { [address = settings.listening] error in
                throw (error as? IOError).map {
                    IOError(errnoCode: $0.errnoCode, reason: "cannot listen on \(address)")
                }
                    ?? error
            }
            .assumeIsolated().map { [self] in listener = $0 }.nonisolated()
    }

    /// Whom an inquiry finds.
    enum Found {
        case member(ProcessID)
        /// One that is looking for members as well.
        case seeker(ProcessID)
        /// With the other members of its view.
        case stands(Standing, [HostEntry])
        /// This process.
        case itself
    }

    /// Asks who is at an address, and whom it knows.
    func inquire(at address: HostAddress) -> EventLoopFuture<Found> {
        let promise = loop.makePromise(of: Found.self)
        let handler = DialledHandler(hello(to: nil, .inquiry), patience: settings.times.greeting) {
            [weak self] welcome, channel in
            switch welcome {
            case .taken(let other, let isIn, let known):
                self?.learn([other.seen(at: address.host)])
                self?.hear(of: known)
                promise.succeed(
                    other.process == self?.me
                        ? .itself : isIn ? .member(other.process) : .seeker(other.process))
            case .stands(let other, let standing, let members):
                if standing.isOpen {
                    self?.learn([other.seen(at: address.host)])
                    self?.hear(of: members)
                }
                promise.succeed(other.process == self?.me ? .itself : .stands(standing, members))
            case .refused(let reason): promise.fail(HostError.refused(address, reason))
            case .gone, nil: promise.fail(ChannelError.eof)
            }
            if welcome != nil { channel.close(promise: nil) }
        }
        connect(to: address, handler).whenFailure { promise.fail($0) }
        return promise.futureResult
    }

    /// Takes a name that nobody has had, without taking part yet; or its own again.
    func takeName(_ name: ProcessID = ProcessID(.random(in: 1 ... .max >> 1))) {
        // The application may still read events of views that it was in.
        if isIn { formerNames = formerNames.suffix(15) + [me] }
        isIn = false
        me = name
        for link in links.values { link.close() }
        (links, dirty) = ([:], [])
        // What others say to the one that was is not for the next.
        for (channel, _) in accepted.values { channel.close(promise: nil) }
    }

    func stop() -> EventLoopFuture<Void> {
        hasStopped = true
        takeName()
        for promise in sought.values.joined() { promise.fail(HostError.hasStopped) }
        sought = [:]
        return listener?.close() ?? loop.makeSucceededVoidFuture()
    }

    // MARK: Others

    func send(_ frame: ByteBuffer, to receiver: ProcessID, _ lane: HostLane) {
        guard !hasStopped else { return }
        // Other participants may speak to a process that was built before there was freight.
        let isFreight = lane == .urgent && frame.readableBytes > Self.urgentLimit && onInquiry != nil
        let way = Way(receiver: receiver, lane: isFreight ? .freight : lane)
        var link: HostLink! = links[way]
        if link == nil {
            link = HostLink(to: receiver, way.lane, of: self)
            links[way] = link
        }
        link.send(frame)
        if dirty.isEmpty { loop.assumeIsolated().execute { [weak self] in self?.flush() } }
        if !dirty.contains(where: { $0 === link }) { dirty.append(link) }
    }

    /// What a turn of the loop wants to say leaves together.
    private func flush() {
        let links = dirty
        dirty.removeAll(keepingCapacity: true)
        for link in links { link.flush() }
    }

    func address(of process: ProcessID) -> HostAddress? {
        if let entry = known[process] { return entry.address }
        // Whoever took it in knows.
        if asked[process].map({ $0 + .milliseconds(200) < now }) ?? true {
            asked[process] = now
            for other in known.keys.sorted() {
                send(ByteBuffer(framing: .asks, [process]), to: other, .urgent)
            }
        }
        return nil
    }

    /// Others have told, who may see another address than this process does.
    func hear(of entries: [HostEntry]) { learn(entries.filter { known[$0.process] == nil }) }

    func learn(_ entries: [HostEntry]) {
        for entry in entries where entry.process != me {
            // At the address that was known somebody else may have answered.
            if known[entry.process]?.address != entry.address {
                for way in ways(to: entry.process) where links[way]?.isGone == true { links[way] = nil }
            }
            known[entry.process] = entry
            for promise in sought.removeValue(forKey: entry.process) ?? [] { promise.succeed(entry) }
        }
    }

    private func ways(to process: ProcessID) -> [Way] {
        [.urgent, .bulk, .freight].map { Way(receiver: process, lane: $0) }
    }

    /// A process's description, once the host knows it. Fails when it is forgotten before.
    func findEntry(of process: ProcessID) -> EventLoopFuture<HostEntry> {
        if let entry = entry(of: process) { return loop.makeSucceededFuture(entry) }
        let promise = loop.makePromise(of: HostEntry.self)
        sought[process, default: []].append(promise)
        seek(process)
        return promise.futureResult
    }

    /// Until somebody tells, or it is forgotten.
    private func seek(_ process: ProcessID) {
        guard sought[process] != nil, !hasStopped else { return }
        _ = address(of: process)
        loop.assumeIsolated().scheduleTask(in: .milliseconds(250)) { [weak self] in self?.seek(process) }
    }

    var others: [ProcessID] { known.keys.sorted() }
    func entries(of processes: [ProcessID]) -> [HostEntry] { processes.compactMap { known[$0] } }
    func name(of process: ProcessID) -> String? { entry(of: process)?.name }

    func entry(of process: ProcessID) -> HostEntry? {
        process == me || formerNames.contains(process)
            ? ownEntry.seen(at: address.host).called(process) : known[process]
    }

    /// The name or address of a process, for logs and metrics.
    func label(of process: ProcessID) -> String { entry(of: process)?.label ?? "\(process)" }

    /// The configured name. Nil for an unknown process, about which the host then asks others.
    func givenName(of process: ProcessID) -> String? {
        if let entry = entry(of: process) { return entry.givenName }
        _ = address(of: process)
        return nil
    }

    /// What the connections to these members have shown since the last call.
    func observe(_ members: [ProcessID]) -> HostObservation {
        var observation = HostObservation()
        observation.heartbeat = members.reduce(neededHeartbeat) { shortest, member in
            min(shortest, max(.milliseconds(10), (entry(of: member)?.about ?? .init()).heartbeat))
        }
        observation.gone = members.filter { member in
            links[Way(receiver: member, lane: .urgent)].map { $0.isGone || $0.isRefused } ?? false
        }
        (observation.receivingFrom, receivingFrom) = (receivingFrom.sorted(), [])
        return observation
    }

    /// They are gone, and nobody will have their names again.
    func forget(_ processes: [ProcessID]) {
        for process in processes {
            known[process] = nil
            for promise in sought.removeValue(forKey: process) ?? [] { promise.fail(HostError.hasStopped) }
            asked[process] = nil
            for way in ways(to: process) { links.removeValue(forKey: way)?.close() }
        }
    }

    /// Nobody waits any more for the names of others than these.
    func seekOnly(_ members: [ProcessID]) {
        for process in sought.keys where !members.contains(process) {
            for promise in sought.removeValue(forKey: process) ?? [] { promise.fail(HostError.hasStopped) }
        }
    }

    /// Without those on this machine's own address, which is another machine elsewhere.
    private func entries(reachableFrom caller: HostEntry) -> [HostEntry] {
        known.values.filter { !$0.address.isLoopback || caller.address.isLoopback }
            .sorted { $0.process < $1.process }
    }

    var ownEntry: HostEntry {
        var address = address
        if address.isOfAny { address.host = "" }
        var entry = HostEntry(
            me, at: address, name: settings.name.isEmpty ? "\(self.address)" : settings.name)
        entry.about = .init(
            role: settings.role, tags: settings.tags, precedence: settings.precedence,
            heartbeat: neededHeartbeat)
        return entry
    }

    func hello(to receiver: ProcessID?, _ lane: HostLane) -> HostHello {
        HostHello(
            cluster: settings.cluster, protocolVersion: protocolVersion, terms: terms, sender: ownEntry,
            receiver: receiver, lane: lane)
    }

    func onHello(_ hello: HostHello) -> HostWelcome {
        guard hello.cluster == settings.cluster else {
            return .refused("the peer belongs to \"\(settings.cluster)\", not \"\(hello.cluster)\"")
        }
        guard hello.protocolVersion == protocolVersion else {
            return .refused(
                "the peer uses protocol version \(protocolVersion), not \(hello.protocolVersion)")
        }
        guard hello.terms == terms else {
            return .refused("\"\(settings.cluster)\" has \(terms), not \(hello.terms)")
        }
        if let receiver = hello.receiver, receiver != me { return .gone }
        let entries = entries(reachableFrom: hello.sender)
        if hello.lane != .inquiry {
            learn([hello.sender])
        } else if let standing = onInquiry?(hello.sender) {
            let members = entries.filter { standing.view?.contains($0.process) == true }
            return .stands(ownEntry, standing, members: members)
        }
        return .taken(ownEntry, isIn: isIn, known: entries)
    }

    func onFrame(_ frame: ByteBuffer, from sender: HostEntry) throws {
        // One that was forgotten, and was only away, is to be answered.
        if known[sender.process] == nil { learn([sender]) }
        var frame = frame
        switch frame.readInteger(as: UInt8.self).flatMap(HostFrame.init) {
        case .message: try onMessage(frame, sender.process)
        case .asks:
            let asked = try frame.read([ProcessID].self)
            let found = entries(reachableFrom: sender).filter { asked.contains($0.process) }
            if !found.isEmpty { send(ByteBuffer(framing: .tells, found), to: sender.process, .urgent) }
        case .tells: hear(of: try frame.read())
        case nil: throw ByteFormError.malformed
        }
    }

    // MARK: Back-pressure

    func add(_ channel: any Channel, _ lane: HostLane) {
        accepted[ObjectIdentifier(channel)] = (channel, lane == .bulk)
        if lane == .bulk, !readsBulk { channel.setOption(.autoRead, value: false).whenFailure { _ in } }
    }

    func remove(_ channel: any Channel) { accepted[ObjectIdentifier(channel)] = nil }

    /// While it is off, those who send much wait; signs of life go on.
    func setReadingBulk(_ isReading: Bool) {
        guard isReading != readsBulk else { return }
        readsBulk = isReading
        for (channel, isBulk) in accepted.values where isBulk {
            channel.setOption(.autoRead, value: isReading).whenFailure { _ in }
        }
    }
}

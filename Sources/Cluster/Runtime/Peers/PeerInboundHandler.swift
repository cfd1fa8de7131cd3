import Automata
import Lifecycle
import Member
import NIOCore
import PeerLinks
import Replica

/// The listening side of one connection. Whatever arrives, it either is a frame that is in place or ends the
/// connection.
final class PeerInboundHandler: ChannelInboundHandler, RemovableChannelHandler, @unchecked Sendable {
    typealias InboundIn = ByteBuffer

    private enum Phase {
        case greeting
        case key(after: PeerGreeting)
        /// Frames wait in the reader until the sender is confirmed.
        case dialback(waitingBytes: Int)
        case joinRequest
        case status
        case adminRequest
        case messages(from: ProcessID)
        case checkpoint(CheckpointImport)
        case ended
    }

    /// A stranger may make this process hold no more than this.
    private static let greetingLimit = 256
    /// Of one connection, for the replica thread.
    private static let waitingBytesLimit = 8 << 20

    private static let unconfirmedReason: String = """
        it has no peer credentials, and that member's peer URL does not lead to it. If it is that member, make the URL \
        reachable from here, or correct it with synod admin member update
        """

    private let network: PeerNetwork
    private var reader = PeerFrameReader()
    private var limit = PeerInboundHandler.greetingLimit
    private var phase = Phase.greeting
    private var batch: [PeerMessage] = []
    private var batchBytes = 0
    private var window: ReceiveWindow?
    private var watch: TransferWatch
    private var ticks: RepeatedTask?
    /// A write that finds the peer gone reads what is left before it returns: that waits its turn here.
    private var isReading = false
    /// Runs while the peer has not said who it is. A timer that went on would keep a dead connection.
    private var greetingTimer: Scheduled<Void>?
    private var readMeanwhile: [ByteBuffer] = []
    /// Whether the sender is known to be the member that its greeting names; nil until that has been decided.
    private var isConfirmed: Bool?
    /// Whether the sender has been confirmed, or needs no confirmation.
    private var isAdmitted: Bool = false

    /// With which this process has dialled, where it calls a member back.
    private let callBack: PeerGreeting?

    init(_ network: PeerNetwork, callingBack greeting: PeerGreeting? = nil) {
        callBack = greeting
        self.network = network
        watch = TransferWatch(network.times)
    }

    func channelActive(context: ChannelHandlerContext) {
        let channel = context.channel
        network.onOpened(channel)
        greetingTimer = context.eventLoop.scheduleTask(in: .seconds(10)) { channel.close(promise: nil) }
        guard let callBack else { return }
        context.writeAndFlush(NIOAny(ByteBuffer(bytes: callBack.frames)), promise: nil)
    }

    /// The end of a TLS handshake is such an event.
    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case .greeting = phase, callBack == nil {
            network.authenticator?.noteCertificate(of: context.channel, in: network)
        }
        context.fireUserInboundEventTriggered(event)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if case .ended = phase { return }
        let bytes = unwrapInboundIn(data)
        watch.heard()
        network.instruments.peerBytesReceived.add(bytes.readableBytes)
        guard !isReading else { return readMeanwhile.append(bytes) }
        isReading = true
        defer { isReading = false }
        take(bytes, context)
        while !readMeanwhile.isEmpty { take(readMeanwhile.removeFirst(), context) }
    }

    private func take(_ bytes: ByteBuffer, _ context: ChannelHandlerContext) {
        if case .ended = phase { return }
        reader.receive(bytes)
        if case .dialback(let waitingBytes) = phase {
            phase = .dialback(waitingBytes: waitingBytes + bytes.readableBytes)
            if waitingBytes > AdminRelay.requestBytesLimit {
                end(context, "too much data before the handshake")
            }
            return
        }
        do {
            while try reader.next(limit: limit, { kind, body in try onFrame(kind, body, context) }) {
                switch phase {
                case .ended, .dialback: return
                default: break
                }
            }
        } catch {
            // Bytes that are no TLS tell the other side what is wrong; a bare end would not.
            if error as? PeerProtocolError == .unexpectedTLS {
                context.writeAndFlush(NIOAny(ByteBuffer(bytes: PeerFrame.alive)), promise: nil)
            }
            end(context, "\(error)")
        }
    }

    /// What one read held goes on as one batch. When the replica thread does not keep up, no more is read, and
    /// past the number of batches that it has room for they are dropped: the protocol sends again.
    func channelReadComplete(context: ChannelHandlerContext) {
        guard case .messages(let from) = phase, let window, !batch.isEmpty else { return }
        let received = ReceivedBatch(messages: batch, sender: from, bytes: batchBytes, window: window)
        window.arrived(batchBytes)
        if !network.host.bring(.received(received)) { received.taken() }
        batch = []
        batchBytes = 0
    }

    private func onFrame(
        _ kind: PeerFrameKind, _ body: UnsafeRawBufferPointer, _ context: ChannelHandlerContext
    ) throws {
        batchBytes += PeerFrame.headerBytes + body.count
        switch (phase, kind) {
        case (.messages, .alive), (.checkpoint, .alive), (.adminRequest, .alive): break
        case (.greeting, .greeting):
            let greeting: PeerGreeting = try PeerGreeting(decoding: body)
            if let reason: String = greeting.incompatibility {
                noteOlderPeer(greeting, context)
                return refuse(greeting, as: .otherVersion, because: reason, context)
            }
            guard mustAuthenticate(greeting), greeting.latest >= PeerGreeting.dialbackVersion else {
                return try onGreeting(greeting, context)
            }
            phase = .key(after: greeting)
        case (.key(var greeting), .alive):
            var key = PeerBodyReader(body)
            greeting.key = try key.littleEndian(UInt64.self)
            try onGreeting(greeting, context)
        case (.greeting, .greetingAnswer):
            guard let callBack else { throw PeerProtocolError("an unexpected frame") }
            throw PeerProtocolError(
                "a refusal: \(try PeerGreetingAnswer(decoding: body).reason(for: callBack))")
        case (.status, .status):
            let message = try StatusMessage(decoding: body)
            phase = .ended
            network.lifecycle?.exchange.receive(message, on: context.channel, in: network)
        case (.joinRequest, .joinRequest):
            let request: JoinRequest = try JoinRequest(decoding: body)
            phase = .ended
            network.admission?.receive(
                request, on: context.channel, isFormed: network.formation.known != nil,
                hasCredentials: network.authenticator?.hasCredentials(context.channel, in: network) == true)
        case (.adminRequest, .adminRequest):
            greetingTimer?.cancel()
            phase = .ended
            network.adminRelay.receive([UInt8](body), on: context.channel)
        case (.messages, .replica): batch.append(.replica(try ReplicaMessage(decoding: body)))
        case (.messages, .request):
            let request = try PeerRequest(decoding: body)
            batch.append(.question(request.question, number: request.number))
        case (.messages, .answer):
            let answer = try PeerAnswer(decoding: body)
            batch.append(.answer(answer.content, to: answer.number))
        case (.messages, .renewals): batch.append(.renewals(try PeerRenewals(decoding: body).leases))
        case (.messages, .votes): batch.append(.votes(try VoteReport(decoding: body)))
        case (.messages, .farewell), (.messages, .farewellAnswer):
            try PeerBodyReader(body).end()
            batch.append(kind == .farewell ? .farewell : .farewellAnswer)
        case (.checkpoint(let incoming), _):
            guard let piece = kind.checkpointPiece else { fallthrough }
            watch.progressed()
            incoming.receive(piece, [UInt8](body))
        default: throw PeerProtocolError("an unexpected frame")
        }
    }

    private func onGreeting(_ greeting: PeerGreeting, _ context: ChannelHandlerContext) throws {
        if greeting.purpose == .join {
            // The timer keeps running, because the sender is not a member.
            (phase, limit) = (.joinRequest, JoinRequest.bytesLimit)
            return
        }
        if greeting.purpose == .inquiry, greeting.receiver == PeerGreeting.statusReceiver {
            (phase, limit) = (.status, StatusMessage.bytesLimit)
            return
        }
        if greeting.purpose != .administration { greetingTimer?.cancel() }
        if greeting.purpose == .roster { return tellRoster(context) }
        if let callBack, callBack.receiver != greeting.sender {
            throw PeerProtocolError("a handshake from the wrong member on a reverse connection")
        }
        if greeting.purpose == .dialback {
            return finish(with: network.loop.makeSucceededFuture(network.answer(dialback: greeting)), context)
        }
        if greeting.purpose == .callBack {
            if mayProceed(greeting, context) { try handOver(greeting, context) }
            return
        }
        if let answer = IdentityProbe(network: network).answer(to: greeting) {
            return finish(with: answer, context)
        }
        let answer = network.judge(greeting)
        guard answer.verdict != .welcome || mayProceed(greeting, context) else { return }
        if greeting.purpose == .checkpointRequest, answer.verdict == .welcome {
            return sendCheckpoint(to: greeting.sender, context)
        }
        var frame = PeerFrame.encoded(.greetingAnswer) { answer.encode(into: &$0) }
        // Before the cluster is formed no connection lasts.
        if answer.news != nil || answer.verdict == .notFormed,
            network.callBacks.isWaiting(for: greeting.sender)
        {
            frame += CallBackDesk.frame(because: "")
        }
        let written = context.writeAndFlush(NIOAny(ByteBuffer(bytes: frame)))
        guard answer.verdict == .welcome else {
            noteOlderPeer(greeting, context)
            network.complain(
                "refused a peer at \(remote(context), as: "remote-addr") that claims to be "
                    + "\(member: greeting.sender, as: "remote-member-id") of cluster "
                    + "\(hex(greeting.clusterID), as: "remote-cluster-id"): "
                    + "\(refusal(answer, greeting), as: "error")")
            phase = .ended
            let channel = context.channel
            written.whenComplete { _ in channel.close(promise: nil) }
            return
        }
        // The write may have found the peer gone; what is begun now nobody would end.
        guard context.channel.isActive else {
            phase = .ended
            return
        }
        PeerAdmission.identify(context.channel)
        limit = network.frameLimit
        if greeting.purpose == .messages, callBack == nil {
            network.callBacks.add(line: context.channel, of: greeting.sender)
        }
        if greeting.purpose != .inquiry, greeting.purpose != .administration {
            beginTicks(context)
            network.link(to: greeting.sender)?.peerIsThere()
            if let release: Release = greeting.release { network.note(release, of: greeting.sender) }
        }
        switch greeting.purpose {
        case .messages, .bulk:
            phase = .messages(from: greeting.sender)
            network.host.send(.connected(greeting.sender))
            window = ReceiveWindow(
                limit: PeerInboundHandler.waitingBytesLimit, channel: context.channel,
                changed: { [self] in watch.isReading = $0 })
        case .administration: (phase, limit) = (.adminRequest, AdminRelay.requestBytesLimit)
        case .inquiry, .roster, .callBack, .checkpointRequest, .join, .duplicateCheck, .dialback:
            phase = .ended
            let channel = context.channel
            written.whenComplete { _ in channel.close(promise: nil) }
        case .checkpoint:
            phase = .checkpoint(
                CheckpointImport(
                    from: greeting.sender, channel: context.channel, importer: network.checkpoints,
                    readingChanged: { [self] in watch.isReading = $0 }))
        }
    }

    /// A connection that this process has dialed needs no proof, because it leads to the member's address.
    private func mustAuthenticate(_ greeting: PeerGreeting) -> Bool {
        network.authenticator != nil && callBack == nil && greeting.purpose.isForMembers
    }

    /// If not, the greeting is handled again once its sender is admitted, or else refused. A port that is not restricted
    /// confirms its members all the same, because it may become restricted.
    private func mayProceed(_ greeting: PeerGreeting, _ context: ChannelHandlerContext) -> Bool {
        guard mustAuthenticate(greeting), !isAdmitted, let authenticator = network.authenticator else {
            return true
        }
        let confirmation: EventLoopFuture<Bool> = authenticator.confirm(
            greeting, on: context.channel, in: network)
        confirmation.whenSuccess { self.isConfirmed = $0 }
        guard isConfirmed != true else { return true }
        let admission: EventLoopFuture<Bool> = authenticator.admission(after: confirmation)
        phase = .dialback(waitingBytes: 0)
        // The reader is in the middle of a frame, so even an answer that is known must wait for the next turn.
        let bound = NIOLoopBound(context, eventLoop: context.eventLoop)
        context.eventLoop.execute {
            admission.whenSuccess {
                self.isAdmitted = $0
                self.afterDialback(greeting, bound.value)
            }
        }
        return false
    }

    private func afterDialback(_ greeting: PeerGreeting, _ context: ChannelHandlerContext) {
        guard case .dialback = phase else { return }
        guard isAdmitted else {
            return refuse(
                greeting, as: greeting.key == nil ? .strangeSender : .unconfirmed,
                because: Self.unconfirmedReason, context)
        }
        phase = .greeting
        do { try onGreeting(greeting, context) } catch { return end(context, "\(error)") }
        if case .adminRequest = phase { channelRead(context: context, data: NIOAny(ByteBuffer())) }
    }

    private func refuse(
        _ greeting: PeerGreeting, as verdict: PeerGreetingAnswer.Verdict, because reason: String,
        _ context: ChannelHandlerContext
    ) {
        network.complain(
            "refused a peer at \(remote(context), as: "remote-addr") that claims to be "
                + "\(member: greeting.sender, as: "remote-member-id"): \(reason, as: "error")")
        let answer = PeerGreetingAnswer(verdict: verdict, clusterID: network.clusterID, member: network.own)
        finish(with: network.loop.makeSucceededFuture(answer), context)
    }

    /// A refused server that sends no status may belong to another cluster.
    private func noteOlderPeer(_ greeting: PeerGreeting, _ context: ChannelHandlerContext) {
        guard greeting.purpose == .messages, greeting.clusterID != 0,
            greeting.latest < PeerGreeting.statusVersion
        else { return }
        let status = ServerStatus(
            clusterID: greeting.clusterID, formation: greeting.formation, server: greeting.sender,
            members: [greeting.sender, greeting.receiver])
        let address: String = context.remoteAddress?.ipAddress ?? "an unknown address"
        network.lifecycle?.step(.heard(status, address: address, isAuthentic: false), in: network)
    }

    /// A member calls back: the connection goes to whoever has asked for that.
    private func handOver(_ greeting: PeerGreeting, _ context: ChannelHandlerContext) throws {
        phase = .ended
        guard greeting.clusterID == network.clusterID, greeting.receiver == network.own,
            context.channel.isActive,
            let request = network.callBacks.takeRequest(for: greeting.sender)
        else { return context.close(promise: nil) }
        PeerAdmission.identify(context.channel)
        try context.pipeline.syncOperations.addHandler(request.handler)
        network.onClosed(context.channel)
        let pipeline = context.pipeline
        request.connected.succeed(context.channel)
        context.fireChannelActive()
        pipeline.syncOperations.removeHandler(self, promise: nil)
    }

    /// The connection goes to the `CheckpointExporter`, unless that is already sending to this member.
    private func sendCheckpoint(to member: ProcessID, _ context: ChannelHandlerContext) {
        phase = .ended
        guard network.exporter?.export(to: member, by: .accepted(context.channel)) == true else {
            return context.close(promise: nil)
        }
        network.report(.warning, "sending a checkpoint to \(member: member), whose store is damaged")
        PeerAdmission.identify(context.channel)
        network.onClosed(context.channel)
    }

    private func finish(with answer: EventLoopFuture<PeerGreetingAnswer>, _ context: ChannelHandlerContext) {
        phase = .ended
        let channel: any Channel = context.channel
        answer.flatMap { (answer: PeerGreetingAnswer) in
            channel.writeAndFlush(
                ByteBuffer(bytes: PeerFrame.encoded(.greetingAnswer) { answer.encode(into: &$0) }))
        }.whenComplete { _ in channel.close(promise: nil) }
    }

    private func tellRoster(_ context: ChannelHandlerContext) {
        phase = .ended
        let frame = PeerFrame.encoded(.roster) { network.roster.encode(into: &$0) }
        let channel = context.channel
        channel.writeAndFlush(ByteBuffer(bytes: frame)).whenComplete { _ in channel.close(promise: nil) }
    }

    /// From the greeting on each side says at every tick that it is there, and gives up one that does not.
    private func beginTicks(_ context: ChannelHandlerContext) {
        let channel = context.channel
        let tick = TimeAmount(network.times.tick)
        ticks = context.eventLoop.scheduleRepeatedTask(initialDelay: tick, delay: tick) { _ in
            self.onTick(channel)
        }
    }

    private func onTick(_ channel: any Channel) {
        let verdict = watch.tick()
        switch (phase, verdict) {
        case (.messages, _) where isConfirmed == false && network.authenticator?.isRestricted == true:
            // The port has become restricted since the greeting. A member connects again.
            fallthrough
        case (.messages, .silent):
            phase = .ended
            channel.close(promise: nil)
        case (.checkpoint(let incoming), .silent):
            giveUp(incoming, "no data received from the sender for \(network.times.silence)", channel)
        case (.checkpoint(let incoming), .stalled) where incoming.awaitsMore:
            giveUp(incoming, "the transfer made no progress for \(network.times.stall)", channel)
        case (.messages, _) where network.instruments.health.disclaimsVote(at: MonotonicClock.now()):
            channel.writeAndFlush(ByteBuffer(bytes: PeerFrame.aliveWithoutVote), promise: nil)
        case (.messages, _), (.checkpoint, _):
            channel.writeAndFlush(ByteBuffer(bytes: PeerFrame.alive), promise: nil)
        default: break
        }
    }

    private func giveUp(_ incoming: CheckpointImport, _ reason: String, _ channel: any Channel) {
        phase = .ended
        incoming.abandon(reason)
        channel.close(promise: nil)
    }

    private func refusal(_ answer: PeerGreetingAnswer, _ greeting: PeerGreeting) -> String {
        switch answer.verdict {
        case .welcome: ""
        case .sameProcess, .duplicateSender, .otherDatacenter, .otherVersion: answer.reason(for: greeting)
        case .unconfirmed: Self.unconfirmedReason
        case .otherCluster: "cluster ID mismatch: this member belongs to cluster \(hex(network.clusterID))"
        case .otherMember:
            "member ID mismatch: the peer expects member \(hex(greeting.receiver.rawValue)), but this "
                + "is \(hex(network.own.rawValue))"
        case .strangeSender: "the peer is not in the member list"
        case .otherFormation:
            """
            the two clusters have the same ID but were bootstrapped separately (peer \
            \(hex(greeting.formation)), this member \(hex(answer.formation))): they hold different data and \
            must not be joined
            """
        case .notFormed: "this member has not finished bootstrapping or starting"
        }
    }

    private func end(_ context: ChannelHandlerContext, _ reason: String) {
        network.complain(
            "closed the connection of a peer at \(remote(context), as: "remote-addr"): it sent \(reason, as: "error")"
        )
        if case .checkpoint(let incoming) = phase { incoming.abandon(reason) }
        phase = .ended
        batch = []
        context.close(promise: nil)
    }

    private func remote(_ context: ChannelHandlerContext) -> String {
        context.remoteAddress.map(shown) ?? "an unknown address"
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    func channelInactive(context: ChannelHandlerContext) {
        greetingTimer?.cancel()
        ticks?.cancel()
        if case .checkpoint(let incoming) = phase { incoming.abandon("the connection was closed") }
        phase = .ended
        // It tells this handler when it stops reading, and so holds it.
        window = nil
        network.onClosed(context.channel)
        context.fireChannelInactive()
    }
}

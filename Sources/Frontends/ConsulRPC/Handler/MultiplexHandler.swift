import ConsulDialect
import Listening
import NIOCore

/// Serves calls on the streams of a yamux session. A stream has one call at a time, and gets no more window until the
/// agent has taken the reply.
final class MultiplexHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private final class Stream {
        var reader: RPCRequestReader
        var exchange: APIExchange?
        /// The size of the call in progress, or of its response.
        var callBytes: Int = 0
        /// Its share of `heldBytes`.
        var countedBytes: Int = 0
        /// After a request that cannot be read, input is dropped. The agent reads the error only when it has sent all.
        var isBroken: Bool = false

        init(_ reader: RPCRequestReader) { self.reader = reader }
    }

    private var admission: RPCBackend.Admission
    private let emptyReader: RPCRequestReader
    private var context: ChannelHandlerContext?
    private var meter: ConnectionMeter?
    private var session = YamuxSession()
    private var streams: [UInt32: Stream] = [:]
    /// The streams that may be able to begin a call.
    private var ready: Set<UInt32> = []
    /// The streams on which the agent owes the rest of a request.
    private var incomplete: Set<UInt32> = []
    private var heldBytes: Int = 0
    private var isTurnScheduled: Bool = false
    private var closesWhenIdle: Bool = false

    init(_ admission: RPCBackend.Admission) {
        self.admission = admission
        emptyReader = RPCRequestReader(
            maxBodyBytes: (try? admission.get())?.server.configuration.maxBodyBytes ?? 0)
    }

    func handlerAdded(context: ChannelHandlerContext) {
        (self.context, meter) = (context, ConnectionMeter.of(context.channel))
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        (self.context, meter) = (nil, nil)
        for id in Array(streams.keys) { remove(id) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is IdleStateHandler.IdleStateEvent { context.close(promise: nil) }
        guard let draining = event as? ClientListener.Draining else { return }
        admission = .failure(.noLeader)
        context.eventLoop.assumeIsolated().scheduleTask(in: draining.linger) { [self] in
            closesWhenIdle = true
            runTurn()
        }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard let events: [YamuxSession.Event] = try? session.receive(unwrapInboundIn(data)) else {
            return context.close(promise: nil)
        }
        for event in events {
            switch event {
            case .received(let bytes, let id):
                let stream: Stream = streams[id] ?? Stream(emptyReader)
                streams[id] = stream
                if !stream.isBroken { stream.reader.append(bytes) }
                ready.insert(id)
            case .drained(let id): ready.insert(id)
            case .closed(let id): remove(id)
            }
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) { runTurn() }

    /// Begins at most one call on each stream, and writes what there is.
    private func runTurn() {
        guard let context else { return }
        for id in exchange(&ready, with: []) {
            guard let stream: Stream = streams[id] else { continue }
            if stream.exchange == nil, !session.isSending(on: id) { serve(stream, id, context.channel) }
            let bytes: Int = stream.reader.unread.count + stream.callBytes
            heldBytes += bytes - exchange(&stream.countedBytes, with: bytes)
        }
        meter?.setInput(session.hasPartialFrame || !incomplete.isEmpty ? .incomplete : .idle)
        meter?.setHeldBytes(heldBytes + session.heldBytes)
        let isOver: Bool =
            closesWhenIdle && session.unsentBytes == 0 && streams.values.allSatisfy { $0.exchange == nil }
        guard session.output.readableBytes > 0 || isOver else { return }
        let output: NIOAny = wrapOutboundOut(exchange(&session.output, with: ByteBuffer()))
        guard isOver else { return context.writeAndFlush(output, promise: nil) }
        context.writeAndFlush(output).whenComplete { [channel = context.channel] _ in
            channel.close(promise: nil)
        }
    }

    private func serve(_ stream: Stream, _ id: UInt32, _ channel: any Channel) {
        let buffered: Int = stream.reader.unread.count
        let call: RPCRequestReader.Call?
        do { call = try stream.reader.next() } catch {
            guard let header: RPCHeader = stream.reader.header else { return channel.close(promise: nil) }
            stream.isBroken = true
            return reply(header.response(.failure(error)), on: stream, id)
        }
        guard let (header, arguments) = call else {
            if !stream.reader.isEmpty { incomplete.insert(id) }
            return session.replenishWindow(of: id)
        }
        incomplete.remove(id)
        stream.callBytes = buffered - stream.reader.unread.count
        do throws(RPCFailure) {
            let started: APIExchange = try admission.get().exchange(
                for: header.method, arguments, from: channel
            ) {
                [self] (bytes: Int) in
                stream.callBytes = bytes
                scheduleTurn(for: id)
            } completion: { [self] in
                reply(header.response($0), on: stream, id)
            }
            stream.exchange = started
            started.start()
        } catch { reply(header.response(.failure(error)), on: stream, id) }
    }

    private func reply(_ pieces: [ByteBuffer], on stream: Stream, _ id: UInt32) {
        guard streams[id] === stream else { return }
        (stream.exchange, stream.callBytes) = (nil, 0)
        session.send(pieces, on: id)
        scheduleTurn(for: id)
    }

    private func scheduleTurn(for id: UInt32) {
        ready.insert(id)
        guard !exchange(&isTurnScheduled, with: true) else { return }
        let turn: () -> Void = { [self] in
            isTurnScheduled = false
            runTurn()
        }
        // Calls that were sent ahead of a reply wait for the other clients of the event loop.
        if let meter, streams[id]?.reader.isEmpty == false { return meter.yield(then: turn) }
        context?.eventLoop.assumeIsolated().execute(turn)
    }

    private func remove(_ id: UInt32) {
        guard let stream: Stream = streams.removeValue(forKey: id) else { return }
        heldBytes -= stream.countedBytes
        incomplete.remove(id)
        stream.exchange.take()?.cancel()
    }
}

import Coordination
import NIOCore

/// The answer to a read that is too large for the event loop: planned and copied by another thread, in pieces,
/// and the next only when the client has taken most of what was sent.
///
/// A view stays open meanwhile, and the store cannot use again what the view sees. So a client that does not
/// take its answer in time gets more of it queued, and the view is closed where that is all. One that takes
/// nothing for a minute has its call ended.
final class LargeRead {
    private static var pieceBytes: Int { 512 << 10 }
    /// Copy no more while this much waits to be taken by the client.
    private static var queueBound: Int { 1 << 20 }
    private static var lateQueueBound: Int { 64 << 20 }
    private static var patience: TimeAmount { .seconds(5) }
    private static var idleTimes: Int { 12 }

    private struct Piece {
        let bytes: [UInt8]
        let isLast: Bool
    }

    /// What the other thread works on, one job at a time.
    private final class Work: @unchecked Sendable {
        private enum Source {
            case message(AnswerPlan)
            /// Each piece is a message of its own.
            case stream(RangeScan, ResponseHeader)
        }

        let view: any OrderedView
        private var source: Source

        init(
            _ read: UnaryCall.Read, _ header: ResponseHeader, isStream: Bool,
            in service: any CoordinationService, counting counts: PageCounts
        ) throws {
            view = try service.openView()
            do {
                let reader = KeyValueReader(view)
                switch read {
                case .range(let query) where isStream: source = .stream(RangeScan(query), header)
                case .range(let query):
                    source = .message(
                        try AnswerPlan(.range(reader.plan(query, counting: counts)), header: header))
                case .transaction(let transaction):
                    source = .message(try AnswerPlan(reader.plan(transaction), header: header))
                case .other: preconditionFailure("a read that is never large")
                }
            } catch {
                view.close()
                throw error
            }
        }

        /// Nil for a stream.
        var messageBytes: Int? { if case .message(let plan) = source { plan.byteCount } else { nil } }

        /// Set if the response is too large for one message.
        var fault: EtcdFault? { messageBytes.flatMap { EtcdFault(answerBytes: $0) } }

        /// Copied by the job that planned: most answers are one piece, and a second job would cost them two
        /// more changes of thread. Empty where the answer is too large to be sent.
        func firstPiece() throws -> Piece {
            guard fault == nil else { return Piece(bytes: [], isLast: true) }
            do {
                return try nextPiece()
            } catch {
                view.close()
                throw error
            }
        }

        func nextPiece() throws -> Piece {
            switch source {
            case .message(var plan):
                defer { source = .message(plan) }
                return Piece(bytes: try plan.next(LargeRead.pieceBytes), isLast: plan.isComplete)
            case .stream(var scan, let header):
                defer { source = .stream(scan, header) }
                let part: RangePlan = try scan.next(bytes: LargeRead.pieceBytes, in: KeyValueReader(view))
                var plan: AnswerPlan = try AnswerPlan(streaming: part, header: scan.isComplete ? header : nil)
                return Piece(bytes: try plan.next(.max), isLast: scan.isComplete)
            }
        }
    }

    private unowned let call: UnaryCall
    private var work: Work?
    private var isWorking = false
    private var isLate = false
    private var timer: Scheduled<Void>?
    /// What was queued when the timer fired last, and how often it has been the same since.
    private var lastQueued = 0
    private var idle = 0

    init(_ call: UnaryCall) { self.call = call }

    func start(_ read: UnaryCall.Read) {
        let service = call.endpoint.service
        let header = call.endpoint.header
        let counts: PageCounts = call.endpoint.server.pageCounts
        let reading = UnsafeRead(read: read)
        let isStream: Bool = call.method == .rangeStream
        inBackground {
            let work = try Work(reading.read, header, isStream: isStream, in: service, counting: counts)
            return (work, try work.firstPiece())
        } then: { (read, result: (Work, Piece)) in
            let (work, piece) = result
            read.work = work
            guard !read.call.isOver else { return read.close() }
            if let fault: EtcdFault = work.fault {
                read.call.fail(fault)
                return read.close()
            }
            if let byteCount: Int = work.messageBytes { read.call.begin(byteCount: byteCount) }
            read.send(piece)
            if !read.call.isOver { read.waitForClient() }
        }
    }

    /// The client has taken what was queued.
    func drained() { produce() }

    /// The call is over. The view must not be closed while the other thread reads it.
    func close() {
        timer?.cancel()
        timer = nil
        guard !isWorking else { return }
        work?.view.close()
        work = nil
    }

    private func waitForClient() {
        timer = call.endpoint.eventLoop.assumeIsolated().scheduleTask(in: Self.patience) { [self] in
            guard let queued = call.queuedBytes else { return }
            isLate = true
            idle = queued == lastQueued ? idle + 1 : 0
            lastQueued = queued
            guard idle < Self.idleTimes else {
                return call.fail(
                    EtcdFault(.resourceExhausted, "etcdserver: the client is not reading the response"))
            }
            waitForClient()
            produce()
        }
    }

    private func produce() {
        guard !isWorking, let work, let queued = call.queuedBytes else { return }
        guard queued < (isLate ? Self.lateQueueBound : Self.queueBound) else { return }
        inBackground {
            try work.nextPiece()
        } then: { read, piece in
            guard !read.call.isOver else { return read.close() }
            read.send(piece)
        }
    }

    private func send(_ piece: Piece) {
        if call.method == .rangeStream {
            var front: ProtobufWriter = ProtobufWriter()
            front.lengthField(1, count: piece.bytes.count)
            call.send(pieces: [front.bytes, piece.bytes])
        } else {
            call.append(piece.bytes)
        }
        if piece.isLast { call.finish() } else { produce() }
    }

    private func inBackground<Value: Sendable>(
        _ body: @escaping @Sendable () throws -> Value,
        then continue: @escaping (LargeRead, Value) -> Void
    ) {
        isWorking = true
        // The call, which owns this, lives until its job is done.
        let kept = NIOLoopBound((self, call, `continue`), eventLoop: call.endpoint.eventLoop)
        call.endpoint.server.reads.submit(for: call.connection, deliveringTo: kept.eventLoop) {
            let result = Result { try body() }
            kept.eventLoop.execute {
                let (read, call, `continue`) = kept.value
                read.isWorking = false
                switch result {
                case .success(let value): `continue`(read, value)
                case .failure(let error):
                    call.endpoint.service.note(failedReading: error)
                    call.fail(EtcdFault(reading: error))
                    read.close()
                }
            }
        }
    }
}

/// A query is a value, but for the body of `other`, which is not carried over.
private struct UnsafeRead: @unchecked Sendable {
    let read: UnaryCall.Read
}

import GRPC
import NIOCore
import SwiftProtobuf

/// A call whose one request an async function answers. Its task is cancelled when the caller gives up or is gone.
///
/// Lives on the connection's event loop.
final class AnsweredCall<Request: Message>: GRPCReceiver, CallResponses {
    typealias Answer = @Sendable (Request, Responses) async throws -> Void

    private let call: any GRPCCall
    private let loop: any EventLoop
    /// Past so many bytes that the caller has not taken, whoever sends waits.
    private let queueLimit: Int
    private let answer: Answer
    private var task: Task<Void, Never>?
    private var waiting: EventLoopPromise<Bool>?
    private var isOver = false

    /// - Parameter answer: returns where all is well, and throws `GRPCStatus` where it is not.
    init(_ call: any GRPCCall, on loop: any EventLoop, queueLimit: Int, answer: @escaping Answer) {
        self.call = call
        self.loop = loop
        self.queueLimit = queueLimit
        self.answer = answer
    }

    // MARK: What the caller does

    func received(_ message: UnsafeRawBufferPointer) {
        // A second message of such a call is the caller's mistake; the first is answered.
        guard task == nil else { return }
        guard let request = try? Request(serializedBytes: [UInt8](message)) else {
            return finish(
                GRPCStatus(.invalidArgument, "cannot decode the request as \(Request.protoMessageName)"))
        }
        let responses = Responses(self, on: loop)
        task = Task(executorPreference: LoopExecutor(loop)) { [answer] in
            do {
                try await answer(request, responses)
                responses.finish(.ok)
            } catch {
                responses.finish(error as? GRPCStatus ?? GRPCStatus(.unknown, "\(error)"))
            }
        }
    }

    func halfClosed() {
        if task == nil { finish(GRPCStatus(.invalidArgument, "the call ended without a request")) }
    }

    func cancelled() {
        isOver = true
        task?.cancel()
        waiting?.succeed(false)
        waiting = nil
    }

    func drained() {
        waiting?.succeed(true)
        waiting = nil
    }

    // MARK: What the function does

    func send(_ message: [UInt8]) -> EventLoopFuture<Bool> {
        guard !isOver else { return loop.makeSucceededFuture(false) }
        message.withUnsafeBytes { call.send($0) }
        guard call.queuedBytes > queueLimit else { return loop.makeSucceededFuture(true) }
        let promise = loop.makePromise(of: Bool.self)
        waiting = promise
        return promise.futureResult
    }

    func finish(_ status: GRPCStatus) {
        isOver = true
        call.finish(status)
    }
}

/// What an answer needs of its call, whatever the request.
protocol CallResponses: AnyObject {
    func send(_ message: [UInt8]) -> EventLoopFuture<Bool>
    func finish(_ status: GRPCStatus)
}

/// Brings messages to the caller, from any thread but from one task at a time.
struct Responses: Sendable {
    private let call: NIOLoopBound<any CallResponses>
    private let loop: any EventLoop

    init(_ call: any CallResponses, on loop: any EventLoop) {
        self.call = NIOLoopBound(call, eventLoop: loop)
        self.loop = loop
    }

    /// Returns when there is room for more, which is as fast as the caller reads. False where nobody listens any more.
    @discardableResult
    func send(_ message: some Message) async -> Bool {
        // Our messages have no fields that must be there, and nothing fails for lack of them.
        guard let bytes: [UInt8] = try? message.serializedBytes() else { return false }
        return (try? await loop.flatSubmit { call.value.send(bytes) }.get()) ?? false
    }

    fileprivate func finish(_ status: GRPCStatus) { loop.execute { call.value.finish(status) } }
}

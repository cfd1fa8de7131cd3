import ChubbyProtocol
import Listening
import NIOCore

/// Builds the large responses of one connection in the read pool, one at a time.
///
/// The next response is built only after the client has read the previous one. A client that pipelines
/// listings and reads nothing therefore costs the memory of one listing. Used on the desk's event loop only.
final class LargeResponseQueue {
    typealias Response = Result<[UInt8], CellRefusal>

    private struct Job {
        let call: UnaryCall
        let build: @Sendable () -> Response
        let send: (Response) -> Void
    }

    private let desk: CellDesk
    private var waiting: CircularBuffer<Job> = CircularBuffer(initialCapacity: 1)
    private var isBuilding: Bool = false
    /// The call whose response was sent last, until the client has read it.
    private weak var unread: UnaryCall?

    init(at desk: CellDesk) { self.desk = desk }

    /// `send` runs on the event loop, unless the call has been closed by then.
    func add(
        for call: UnaryCall, build: @escaping @Sendable () -> Response, send: @escaping (Response) -> Void
    ) {
        waiting.append(Job(call: call, build: build, send: send))
        advance()
    }

    /// Starts the next job, if the previous one is complete.
    func advance() {
        guard !isBuilding, unread?.isClosed != false else { return }
        while waiting.first?.call.isClosed == true { waiting.removeFirst() }
        guard let job = waiting.popFirst() else { return }
        isBuilding = true
        let (loop, build) = (desk.loop, job.build)
        let bound = NIOLoopBound((queue: self, job: job), eventLoop: loop)
        desk.reads.submit(for: ObjectIdentifier(self), deliveringTo: loop) {
            let response = build()
            loop.execute { bound.value.queue.onBuilt(response, by: bound.value.job) }
        }
    }

    private func onBuilt(_ response: Response, by job: Job) {
        (isBuilding, unread) = (false, job.call)
        if !job.call.isClosed { job.send(response) }
        advance()
    }
}

import Coordination
import NIOCore

// The server's own work on the `CatalogIndex`. It runs on a worker thread, one job at a time, and does not count
// as a request.
extension ConsulServer {
    /// Runs `job` in a new view of the store, and then `completion` on the event loop. The result is nil if the
    /// store could not be read.
    func runIndexJob<Value: Sendable>(
        on eventLoop: any EventLoop,
        _ job: @escaping @Sendable (CatalogIndex, any OrderedReader) throws -> Value,
        completion: @escaping @Sendable (Value?) -> Void
    ) {
        reads.submit(for: ObjectIdentifier(index)) { [service, index] in
            let value: Value?
            do {
                let view: any OrderedView = try service.openView()
                defer { view.close() }
                value = try job(index, view)
            } catch {
                service.note(failedReading: error)
                value = nil
            }
            eventLoop.execute { completion(value) }
        }
    }

    /// Returns when the jobs that were submitted so far no longer use the store or an event loop.
    func awaitIndexJobs() async {
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            reads.submit(for: ObjectIdentifier(index)) { continuation.resume() }
        }
    }
}

import Coordination
import NIOCore

extension CoordinationService {
    /// Makes the linearizable read with which a backup begins. The future fails with `UnconfirmedBackup`.
    ///
    /// Call it on `eventLoop`.
    package func confirmBackup(on eventLoop: any EventLoop) -> EventLoopFuture<Void> {
        let promise: EventLoopPromise<Void> = eventLoop.makePromise()
        let port: any ServicePort = openPort { (deliveries: [ServiceDelivery]) in
            for case .answer(_, let result) in deliveries {
                promise.completeWith(result.map { _ in }.mapError { UnconfirmedBackup($0) })
            }
        }
        port.submit(.linearizableRead, token: 1)
        port.flush()
        promise.futureResult.assumeIsolated().whenComplete { _ in port.close() }
        return promise.futureResult
    }
}

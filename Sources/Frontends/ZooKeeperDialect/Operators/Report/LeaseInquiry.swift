import Coordination
import NIOCore

/// Asks the leader how much time is left of many leases, a part of them at a time so that clients are not kept waiting.
/// Lives on one event loop.
final class LeaseInquiry: @unchecked Sendable {
    private static let partSize = 1000

    private let leases: [LeaseID]
    private let eventLoop: any EventLoop
    private let promise: EventLoopPromise<[Int64?]>
    private var port: (any ServicePort)!
    private var seconds: [Int64?]
    private var asked = 0
    private var answered = 0

    /// Seconds, in the order of the leases; nil for one that is over or of which nobody could say.
    static func remaining(
        of leases: [LeaseID], _ service: any CoordinationService, on eventLoop: any EventLoop
    ) -> EventLoopFuture<[Int64?]> {
        guard !leases.isEmpty else { return eventLoop.makeSucceededFuture([]) }
        let inquiry = LeaseInquiry(leases, service, eventLoop)
        inquiry.askOn()
        return inquiry.promise.futureResult
    }

    private init(_ leases: [LeaseID], _ service: any CoordinationService, _ eventLoop: any EventLoop) {
        self.leases = leases
        self.eventLoop = eventLoop
        promise = eventLoop.makePromise()
        seconds = [Int64?](repeating: nil, count: leases.count)
        port = service.openPort { deliveries in eventLoop.execute { self.onDeliveries(deliveries) } }
    }

    private func askOn() {
        let part = leases[asked...].prefix(Self.partSize)
        for lease in part {
            port.submit(.leaseTimeToLive(lease), token: UInt64(asked))
            asked += 1
        }
        port.flush()
    }

    private func onDeliveries(_ deliveries: [ServiceDelivery]) {
        for case .answer(let token, let answer) in deliveries {
            answered += 1
            if case .success(.leaseTimeToLive(let remaining, _)) = answer, remaining >= 0 {
                seconds[Int(token)] = remaining
            }
        }
        guard answered == asked else { return }
        guard asked == leases.count else { return askOn() }
        port.close()
        // The port holds what it delivers to.
        port = nil
        promise.succeed(seconds)
    }
}

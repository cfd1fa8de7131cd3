import Coordination
import NIOCore

/// A call of LeaseKeepAlive: renewals in, answers out in the same order.
///
/// Clients count a TTL from the arrival of the response, so a delay in the cluster is subtracted from it.
final class KeepAliveStream: EtcdCall {
    private struct Renewal {
        let lease: LeaseID
        /// Nil while the leader has not answered.
        var seconds: Int64?
        let submitted: NIODeadline
        var isRepeated: Bool = false

        /// The delay beyond 250 ms, rounded up to seconds.
        func secondsLate(at now: NIODeadline) -> Int64 {
            (now - submitted + .milliseconds(750)).nanoseconds / TimeAmount.seconds(1).nanoseconds
        }

        /// A second attempt normally gives the client its whole TTL, as etcd does. It is made if the client has ample time for
        /// it, or if no TTL would be left.
        func shouldRepeat(ttl: Int64, at now: NIODeadline) -> Bool {
            let late: Int64 = secondsLate(at: now)
            return !isRepeated && ttl > 0 && late > 0 && (late <= ttl / 10 || late >= ttl)
        }
    }

    /// Renewals whose answer has not been sent, oldest first; those before `head` are sent.
    private var renewals: [Renewal] = []
    private var head = 0
    /// The tag of `renewals[0]`.
    private var firstTag = 0
    private var isHalfClosed = false
    private var isDraining = false

    override func onMessage(_ message: UnsafeRawBufferPointer) throws(EtcdFault) {
        var reader = ProtobufReader(message)
        var lease: Int64 = 0
        do {
            while let field = try reader.nextField() {
                if field == 1 { lease = try reader.int64() } else { try reader.skip() }
            }
        } catch { throw .malformed(error) }
        try endpoint.refuseLearner()
        try endpoint.judge(credential) { try $0.mayEnd(LeaseID(lease), in: $1) }
        let tag = firstTag + renewals.count
        renewals.append(Renewal(lease: LeaseID(lease), submitted: endpoint.eventLoop.now))
        guard !endpoint.server.authorizer.traffic.endingSessions.contains(.etcd(lease)) else {
            return try onAnswer(.success(.leaseRenewed(seconds: 0)), tag: tag)
        }
        endpoint.submit(.renewLease(LeaseID(lease)), for: self, tag: tag)
    }

    /// Renewals that have arrived are answered.
    override func onDrain() {
        isDraining = true
        if head == renewals.count { fail(.stopped) }
    }

    override func halfClosed() {
        isHalfClosed = true
        if head == renewals.count { finish() }
    }

    override func onAnswer(_ answer: Result<ServiceAnswer, ServiceError>, tag: Int) throws(EtcdFault) {
        switch answer {
        case .success(.leaseRenewed(let seconds)):
            let (renewal, now): (Renewal, NIODeadline) = (renewals[tag - firstTag], endpoint.eventLoop.now)
            if renewal.shouldRepeat(ttl: seconds, at: now) {
                renewals[tag - firstTag] = Renewal(lease: renewal.lease, submitted: now, isRepeated: true)
                return endpoint.submit(.renewLease(renewal.lease), for: self, tag: tag)
            }
            renewals[tag - firstTag].seconds = seconds
        case .success(let other): throw EtcdFault(.internalError, "etcdserver: unexpected answer \(other)")
        case .failure(let error): throw EtcdFault(error)
        }
        try sendAnswered()
        guard head == renewals.count else { return }
        if isHalfClosed { finish() } else if isDraining { fail(.stopped) }
    }

    private func sendAnswered() throws(EtcdFault) {
        let header = endpoint.header
        let revision = endpoint.status.revision
        while head < renewals.count, var seconds = renewals[head].seconds {
            if seconds > 0 {
                seconds -= renewals[head].secondsLate(at: endpoint.eventLoop.now)
                // A TTL of 0 would say that the lease has ended, which is not known.
                guard seconds > 0 else { throw EtcdFault(ServiceError.timedOut) }
            }
            let lease = renewals[head].lease
            head += 1
            try send { writer throws(EtcdFault) in
                writer.header(header, revision: revision)
                writer.int64(lease.rawValue, field: 2)
                writer.int64(seconds, field: 3)
            }
        }
        if head == renewals.count || head >= 256 {
            firstTag += head
            renewals.removeFirst(head)
            head = 0
        }
    }
}

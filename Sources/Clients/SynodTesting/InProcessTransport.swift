import Automata
import NIOCore
import Synchronization
import SynodClient

/// Hands the calls of one client to the server of its test cluster, with the faults of its host.
final class InProcessTransport: CallTransport {
    private let host: TestHost
    private let isClosed: Atomic<Bool> = Atomic(false)
    private var caller: Connection { Connection(host: host.number, client: ObjectIdentifier(self)) }

    init(of host: TestHost) { self.host = host }

    /// Why no request can be sent.
    private var obstacle: AttemptFailure? {
        if isClosed.load(ordering: .relaxed) { return .closed }
        return host.faults.withLock { $0.isConnected }
            ? nil : .unreachable("the test has disconnected this host")
    }

    /// Other tasks run before and after the request, as they would while it crosses a network.
    func attempt(_ head: CallHead, _ request: [UInt8], until deadline: NIODeadline)
        async throws(AttemptFailure) -> [UInt8]
    {
        await Task.yield()
        guard !Task.isCancelled else { throw .cancelled }
        if let obstacle { throw obstacle }
        let (cluster, caller): (TestCluster, Connection) = (host.cluster, caller)
        let send: @Sendable () -> PendingCall = {
            cluster.server.withLock { $0.call(head.path, request, from: caller) }
        }
        if InProcessServer.isWrite(head.path, request),
            let lost: TestHost.LostWrite = host.faults.withLock({
                $0.lostWrites.isEmpty ? nil : $0.lostWrites.removeFirst()
            })
        {
            lose(lost) { _ = send() }
            throw .lost("the test has lost the response")
        }
        let call: PendingCall = send()
        await Task.yield()
        do {
            try Task.checkCancellation()
            return try await call.response.value()
        } catch {
            cluster.server.withLock { $0.cell.cancel(call) }
            throw error as? AttemptFailure ?? .cancelled
        }
    }

    private func lose(_ write: TestHost.LostWrite, _ send: @escaping @Sendable () -> Void) {
        switch write {
        case .applied: send()
        case .dropped: break
        case .delayed(let delay):
            let timers: VirtualTimers = host.cluster.clock.timers
            let due: Instant = timers.now + TimeSpan(delay)
            host.cluster.start {
                try await timers.wait(until: due)
                send()
            }
        }
    }

    func openStream(_ head: CallHead, first message: [UInt8]) -> any CallStream {
        let stream = InProcessStream(ServerStream(head.path, from: caller), to: host.cluster)
        host.cluster.server.withLock { server in
            if let obstacle { return stream.end.finish(obstacle) }
            server.open(stream.end)
            server.receive(message, on: stream.end)
        }
        return stream
    }

    /// There is only one server.
    func turn(to endpoint: String) {}

    func close() {
        isClosed.store(true, ordering: .relaxed)
        let caller: Connection = caller
        host.cluster.server.withLock { $0.drop(as: .closed) { $0 == caller } }
    }
}

private final class InProcessStream: CallStream {
    let end: ServerStream
    private let cluster: TestCluster

    init(_ end: ServerStream, to cluster: TestCluster) { (self.end, self.cluster) = (end, cluster) }

    deinit { close(.cancelled) }

    func send(_ message: [UInt8]) { cluster.server.withLock { $0.receive(message, on: end) } }

    func cancel() { close(.cancelled) }

    func giveUp(_ reason: String) { close(.lost(reason)) }

    func next() async throws(AttemptFailure) -> [[UInt8]] {
        for await message in end.messages { return [message] }
        close(.cancelled)
        throw end.failure ?? .cancelled
    }

    private func close(_ failure: AttemptFailure) { cluster.server.withLock { $0.close(end, as: failure) } }
}

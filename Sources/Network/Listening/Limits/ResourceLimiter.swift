import NIOCore
import Synchronization

/// Enforces the resource limits of one process, counts their refusals and logs them.
///
/// A command installs one before it listens, and every `ClientListener` of the process then applies it.
/// Programs that use `GRPCServer` as a library install none, and have only the limits in their own options.
package final class ResourceLimiter: Sendable {
    private struct Tally {
        var total: Int = 0
        var unlogged: Int = 0
        var nextLine: NIODeadline = .distantPast
    }

    private static let installed: Mutex<ResourceLimiter?> = Mutex(nil)
    private static let logInterval: TimeAmount = .seconds(10)

    package static var current: ResourceLimiter? { installed.withLock { $0 } }

    package let limits: ResourceLimits
    let table: ConnectionTable
    private let log: @Sendable (String) -> Void
    private let tallies: Mutex<[ResourceLimit: Tally]> = Mutex([:])
    private let pendingRefusals: Atomic<Int> = Atomic(0)
    private let unsettledDescriptors: Atomic<Int> = Atomic(0)
    private let recursorQueries: Atomic<Int> = Atomic(0)

    /// - Parameter log: gets at most one line in 10 seconds for each limit.
    package init(_ limits: ResourceLimits, log: @escaping @Sendable (String) -> Void) {
        self.limits = limits
        self.log = log
        table = ConnectionTable(limits)
    }

    /// Applies to the listeners that are bound from now on.
    package func install() { Self.installed.withLock { $0 = self } }

    // MARK: Admission

    /// Adds a `ConnectionMeter` to the empty pipeline of an accepted connection and returns true, or refuses
    /// the connection and returns false. Call it on the channel's event loop.
    func admit(_ channel: any Channel, to listener: ObjectIdentifier) throws -> Bool {
        let address = channel.remoteAddress?.ipAddress ?? "a Unix socket"
        let meter = ConnectionMeter(
            self, source: ConnectionTable.Source(listener: listener, address: address), on: channel.eventLoop)
        guard let limit = meter.admit(isAccepting: true) else {
            do { try channel.pipeline.syncOperations.addHandler(meter) } catch {
                meter.release()
                throw error
            }
            return true
        }
        record(limit, "refused a connection from \(address) to \(Self.describe(channel.localAddress))")
        guard Self.acquire(pendingRefusals, limit: ResourceLimits.pendingRefusals) else {
            channel.close(promise: nil)
            return false
        }
        channel.closeFuture.whenComplete { _ in self.pendingRefusals.subtract(1, ordering: .relaxed) }
        try channel.pipeline.syncOperations.addHandler(ConnectionRefusal(limit))
        return false
    }

    /// How many connections a listener accepts in one turn of its event loop. With NIO's default of 4, a new
    /// client would wait for seconds behind a flood's connections while turns are long. A single loop admits
    /// each connection at once, whereas with several loops a whole batch can be unsettled.
    func acceptBatch(for group: any EventLoopGroup) -> UInt {
        Array(group.makeIterator()).count == 1 ? 64 : UInt(min(64, max(8, limits.connections / 128)))
    }

    /// Runs `task` on `loop`, and until then counts one descriptor that is not in the connection table.
    func settleDescriptor(on loop: any EventLoop, _ task: @escaping @Sendable () -> Void) {
        unsettledDescriptors.add(1, ordering: .relaxed)
        loop.execute {
            task()
            self.unsettledDescriptors.subtract(1, ordering: .relaxed)
        }
    }

    var hasManyUnsettledDescriptors: Bool { unsettledDescriptors.load(ordering: .relaxed) >= 16 }

    /// Reserves the socket for one forwarded DNS query. After true, call `endRecursorQuery`.
    package func beginRecursorQuery() -> Bool {
        if Self.acquire(recursorQueries, limit: limits.recursorQueries) { return true }
        record(.recursorQueries, "did not forward a DNS query")
        return false
    }

    package func endRecursorQuery() { recursorQueries.subtract(1, ordering: .relaxed) }

    private static func acquire(_ count: borrowing Atomic<Int>, limit: Int) -> Bool {
        if count.add(1, ordering: .relaxed).newValue <= limit { return true }
        count.subtract(1, ordering: .relaxed)
        return false
    }

    // MARK: Metrics and log

    package var connectionCount: Int { table.count }
    package var bufferedBytes: Int { table.bufferedBytes }

    package func timesExceeded(_ limit: ResourceLimit) -> Int { tallies.withLock { $0[limit]?.total ?? 0 } }

    /// Counts one refusal. `action` says what the server did, and to which client.
    package func record(_ limit: ResourceLimit, _ action: @autoclosure () -> String) {
        let now = NIODeadline.now()
        let skipped = tallies.withLock { tallies -> Int? in
            var tally = tallies[limit] ?? Tally()
            defer { tallies[limit] = tally }
            tally.total += 1
            guard now >= tally.nextLine else {
                tally.unlogged += 1
                return nil
            }
            let skipped = tally.unlogged
            (tally.unlogged, tally.nextLine) = (0, now + Self.logInterval)
            return skipped
        }
        guard let skipped else { return }
        log("\(action()): \(limit.message)" + (skipped > 0 ? "; \(skipped) more since the last message" : ""))
    }

    static func describe(_ listener: SocketAddress?) -> String {
        listener?.port.map { "port \($0)" } ?? "a local socket"
    }
}

import Automata
import GroupCommunication
import Synchronization

/// What an application multicasts, until the group has room for it, put together already by those who send. They need not wait
/// for the event loop while little waits here.
final class MulticastQueue: Sendable {
    /// Past this senders wait.
    private static let limit = (count: 4096, bytes: 1 << 20)
    /// What leaves together, but for a payload that is larger by itself.
    private static let together = (count: 512, bytes: 64 << 10)

    private struct State {
        /// All but the last are full.
        var batches = FIFO<PackedPayloads.Packer>()
        var accepted: UInt64 = 0
        var count = 0
        var bytes = 0
        var senders: [Waiter<Void>] = []
        var isOver = false

        var isFull: Bool { count >= limit.count || bytes >= limit.bytes }
        var mayGoOn: Bool { 2 * count <= limit.count && 2 * bytes <= limit.bytes }

        mutating func append(_ payload: Payload) {
            if !hasRoomInLast(for: payload) {
                // Where others wait already more is likely to follow than this one.
                let room = batches.isEmpty ? 0 : together.bytes + 8 * together.count
                batches.append(.init(reserving: max(room, 8 + payload.count)))
            }
            batches.change(batches.count - 1) { $0.append(payload) }
            accepted += 1
            count += 1
            bytes += payload.count
        }

        private func hasRoomInLast(for payload: Payload) -> Bool {
            guard !batches.isEmpty else { return false }
            let last = batches[batches.count - 1]
            return last.count < together.count && last.bytes + payload.count <= together.bytes
        }
    }

    private let state = Mutex(State())
    private let settings: HostSettings
    /// Called when something has come after nothing was there.
    private let wake: @Sendable () -> Void

    init(_ settings: HostSettings, wake: @escaping @Sendable () -> Void) {
        self.settings = settings
        self.wake = wake
    }

    /// The number of the multicast, and whether there is room for more: otherwise the sender is to await
    /// `room`. Throws `HostError`.
    func add(_ payload: Payload) throws -> (number: UInt64, hasRoom: Bool) {
        try settings.check(payload)
        let (number, isFirst, isFull) = try state.withLock { state in
            guard !state.isOver else { throw HostError.hasStopped }
            state.append(payload)
            return (state.accepted, state.count == 1, state.isFull)
        }
        if isFirst { wake() }
        return (number, !isFull)
    }

    /// Returns when there is room for more, nothing is sent any more, or the task is cancelled.
    func room() async {
        let sender = state.withLock { state -> Waiter<Void>? in
            guard state.isFull, !state.isOver else { return nil }
            let sender = Waiter<Void>()
            state.senders.append(sender)
            return sender
        }
        await sender?.value()
    }

    /// What leaves together next; nil where nothing waits.
    func next() -> PackedPayloads? {
        let (batch, free) = state.withLock {
            state -> (PackedPayloads?, [Waiter<Void>]) in
            guard let batch = state.batches.popFirst()?.finish() else { return (nil, []) }
            state.count -= batch.count
            state.bytes -= batch.bytes
            guard !state.senders.isEmpty, state.mayGoOn else { return (batch, []) }
            defer { state.senders = [] }
            return (batch, state.senders)
        }
        for sender in free { sender.resume(()) }
        return batch
    }

    var numbers: (accepted: UInt64, bytes: Int) { state.withLock { ($0.accepted, $0.bytes) } }
    var isEmpty: Bool { state.withLock { $0.batches.isEmpty } }

    /// What waits is not sent any more.
    func end() {
        let senders = state.withLock { state in
            (state.isOver, state.batches, state.count, state.bytes) = (true, FIFO(), 0, 0)
            defer { state.senders = [] }
            return state.senders
        }
        for sender in senders { sender.resume(()) }
    }
}

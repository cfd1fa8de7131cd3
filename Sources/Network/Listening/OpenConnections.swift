import NIOCore
import Synchronization

/// The open connections of a server, counted and within reach for its end.
final class OpenConnections: Sendable {
    private struct State {
        var open: [ObjectIdentifier: any Channel] = [:]
        var isDraining = false
        var isServing: Bool
        var isRefusing: Bool = false
        var waiting: [UInt64: CheckedContinuation<Void, Never>] = [:]
        var lastWaiting: UInt64 = 0
    }
    private let limit: Int
    private let state: Mutex<State>

    init(limit: Int, isServing: Bool = true) {
        self.limit = limit
        state = Mutex(State(isServing: isServing))
    }

    var count: Int { state.withLock { $0.open.count } }
    var all: [any Channel] { state.withLock { Array($0.open.values) } }
    var isDraining: Bool { state.withLock { $0.isDraining } }

    func beginDraining() { state.withLock { $0.isDraining = true } }

    func beginServing() { state.withLock { $0.isServing = true } }

    /// Returns whether the listeners must take connections from the kernel, to serve them or to close them.
    func setRefusing(_ isRefusing: Bool) -> Bool {
        state.withLock { (state: inout State) in
            state.isRefusing = isRefusing
            return isRefusing || state.isServing
        }
    }

    /// Returns when no connection is open, or after `limit`.
    func empty(within limit: Duration) async {
        await withCheckedContinuation { continuation in
            let number = state.withLock { state -> UInt64? in
                guard !state.open.isEmpty, limit > .zero else { return nil }
                state.lastWaiting += 1
                state.waiting[state.lastWaiting] = continuation
                return state.lastWaiting
            }
            guard let number else { return continuation.resume() }
            Task {
                try? await Task.sleep(for: limit)
                state.withLock { $0.waiting.removeValue(forKey: number) }?.resume()
            }
        }
    }

    /// False when there are too many already, or when no client is served.
    func insert(_ channel: any Channel) -> Bool {
        let key = ObjectIdentifier(channel)
        let isWelcome = state.withLock { state in
            guard state.open.count < limit, state.isServing, !state.isRefusing else { return false }
            state.open[key] = channel
            return true
        }
        if isWelcome { channel.closeFuture.whenComplete { [weak self] _ in self?.remove(key) } }
        return isWelcome
    }

    private func remove(_ key: ObjectIdentifier) {
        let waiting = state.withLock { state -> [CheckedContinuation<Void, Never>] in
            state.open[key] = nil
            guard state.open.isEmpty else { return [] }
            defer { state.waiting = [:] }
            return Array(state.waiting.values)
        }
        for continuation in waiting { continuation.resume() }
    }
}

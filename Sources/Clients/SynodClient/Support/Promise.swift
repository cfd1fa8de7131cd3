import NIOCore
import NIOPosix
import Synchronization

/// A result that is set once, and for which any number of tasks can wait. Cancelling a waiter affects no other.
package final class Promise<Value: Sendable>: Sendable {
    private typealias Waiter = CheckedContinuation<Value, any Error>

    private struct State {
        var result: Result<Value, any Error>?
        var waiters: [Int: Waiter] = [:]
        var lastNumber: Int = 0
    }

    private let state: Mutex<State> = Mutex(State())

    package init() {}

    package var isCompleted: Bool { state.withLock { $0.result != nil } }

    /// Does nothing if there is a result already.
    package func complete(_ result: Result<Value, any Error>) {
        let waiters: [Int: Waiter] = state.withLock { state in
            guard state.result == nil else { return [:] }
            state.result = result
            return exchange(&state.waiters, with: [:])
        }
        for (_, waiter) in waiters.sorted(by: { $0.key < $1.key }) { waiter.resume(with: result) }
    }

    /// Throws `CancellationError` if the task is cancelled, and ``ClientError/Code/unavailable`` at the deadline.
    package func value(until deadline: NIODeadline? = nil) async throws -> Value {
        let number: Int = state.withLock { state in
            state.lastNumber += 1
            return state.lastNumber
        }
        var alarm: Scheduled<Void>?
        defer { alarm?.cancel() }
        return try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { (waiter: Waiter) in
                if let result: Result<Value, any Error> = state.withLock({
                    $0.result ?? add(waiter, number, to: &$0)
                }) {
                    return waiter.resume(with: result)
                }
                guard let deadline else { return }
                alarm = MultiThreadedEventLoopGroup.singleton.any().scheduleTask(deadline: deadline) {
                    self.fail(number, with: ClientError(.unavailable, "no server has responded in time"))
                }
            }
        } onCancel: {
            fail(number, with: CancellationError())
        }
    }

    private func add(_ waiter: Waiter, _ number: Int, to state: inout State) -> Result<Value, any Error>? {
        guard !Task.isCancelled else { return .failure(CancellationError()) }
        state.waiters[number] = waiter
        return nil
    }

    private func fail(_ number: Int, with error: any Error) {
        state.withLock { $0.waiters.removeValue(forKey: number) }?.resume(throwing: error)
    }
}

extension Promise where Value == Void {
    package func succeed() { complete(.success(())) }
}

import Coordination
import Synchronization

/// Finds out, without blocking, whether a member has applied everything that was committed when the check began.
final class CatchUpCheck {
    private enum State: Sendable { case due, pending, passed }

    private final class SharedState: Sendable {
        let value = Mutex<State>(.due)
    }

    private let state = SharedState()
    private let port: any ServicePort

    init(of service: some CoordinationService) {
        port = service.openPort { [state] deliveries in
            for case .answer(_, let result) in deliveries {
                state.value.withLock { $0 = Self.state(after: result) }
            }
        }
    }

    deinit { port.close() }

    /// Starts a linearizable read, unless one is under way or has succeeded.
    func poll() -> Bool {
        let current: State = state.value.withLock { value in
            defer { if value == .due { value = .pending } }
            return value
        }
        if current == .due {
            port.submit(.linearizableRead, token: 1)
            port.flush()
        }
        return current == .passed
    }

    private static func state(after result: Result<ServiceAnswer, ServiceError>) -> State {
        switch result {
        // These refusals last until an operator acts, who needs a running server for that.
        case .success, .failure(.readOnly), .failure(.corrupt), .failure(.unsupportedForLearner): .passed
        case .failure: .due
        }
    }
}

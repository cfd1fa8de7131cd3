import Synchronization

/// Counts the connections of each address, so that no client takes the room of all.
final class AddressLimit: Sendable {
    private struct State {
        var open: [String: Int] = [:]
        var refusals: Int64 = 0
    }

    /// 0 for none.
    private let limit: Int
    private let state = Mutex(State())

    init(_ limit: Int) { self.limit = limit }

    /// How often there were too many.
    var refusals: Int64 { state.withLock { $0.refusals } }

    /// False when there are as many as may be; otherwise `leave` is due.
    func enter(_ address: String) -> Bool {
        state.withLock { state in
            guard limit == 0 || state.open[address, default: 0] < limit else {
                state.refusals += 1
                return false
            }
            state.open[address, default: 0] += 1
            return true
        }
    }

    func leave(_ address: String) {
        state.withLock { state in
            let rest = state.open[address, default: 1] - 1
            state.open[address] = rest == 0 ? nil : rest
        }
    }
}

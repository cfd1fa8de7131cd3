import GRPC
import Hosting
import Synchronization

/// How long a member lives here: from the call that made it until it has left.
final class Stay: Sendable {
    /// What the caller names the membership by. Nobody guesses that of another.
    let name = (0..<2).map { _ in String(UInt64.random(in: .min ... .max), radix: 36) }.joined()
    /// The name of the group or program.
    let group: String
    /// Where other members reach this one.
    let address: HostAddress
    /// The same without a translation of addresses, and with a real port.
    let listening: HostAddress
    let isDurable: Bool
    private let depart: @Sendable () async -> Void
    private let leaving = Mutex<Task<Void, Never>?>(nil)

    private let failure = Mutex<GRPCStatus?>(nil)

    init(
        at address: HostAddress, _ settings: HostSettings, leave depart: @escaping @Sendable () async -> Void
    ) {
        (group, self.address, isDurable) = (settings.cluster, address, settings.stateDirectory != nil)
        let listening = settings.listening
        self.listening = listening.port == 0 ? HostAddress(listening.host, address.port) : listening
        self.depart = depart
    }

    var isLeaving: Bool { leaving.withLock { $0 != nil } }

    /// The status that ends the call of `Join`.
    var ending: GRPCStatus {
        failure.withLock { $0 } ?? GRPCStatus(.unavailable, "the synod group sidecar is shutting down")
    }

    /// The member leaves, and the call of `Join` ends with this status.
    func fail(_ status: GRPCStatus) {
        failure.withLock { $0 = $0 ?? status }
        Task { await leave() }
    }

    /// Returns when it has left, whoever asked first.
    func leave() async {
        let leaving = leaving.withLock { [depart] leaving in
            let task = leaving ?? Task { await depart() }
            leaving = task
            return task
        }
        await leaving.value
    }
}

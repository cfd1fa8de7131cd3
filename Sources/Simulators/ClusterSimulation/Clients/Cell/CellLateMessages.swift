import ChubbyProtocol
import Coordination
import Simulation

/// Keeps copies of messages that clients sent in one epoch, and delivers them to a master of a later epoch.
/// Such a master must refuse the calls and ignore the acknowledgements.
struct CellLateMessages {
    private var messages: [(epoch: UInt64, input: MasterInput)] = []
    /// The numbers under which late calls were delivered.
    private var calls: Set<UInt64> = []
    private var random: SeededRandom

    init(seed: UInt64) { random = SeededRandom(seed: seed ^ 0x1A7E) }

    mutating func onSent(_ input: MasterInput) {
        guard random.chance(200_000) else { return }
        switch input {
        case .keptAlive(_, let message) where message.caller.session != 0 && !message.ends:
            // Link 0 stands for a connection that is older than all others.
            messages.append((message.caller.epoch, .keptAlive(link: 0, message)))
        case .called(_, _, let request) where random.chance(200_000):
            messages.append((request.caller.epoch, input))
        default: break
        }
        if messages.count > 16 { messages.remove(at: random.index(messages.count)) }
    }

    /// Returns a message of an epoch before `epoch`, now and then. A call gets the unused `number`.
    mutating func take(before epoch: UInt64, number: UInt64) -> MasterInput? {
        guard let index: Int = messages.lastIndex(where: { $0.epoch < epoch }), random.chance(100_000) else {
            return nil
        }
        let input: MasterInput = messages.remove(at: index).input
        guard case .called(_, let method, let request) = input else { return input }
        calls.insert(number)
        return .called(number, method, request)
    }

    func check(_ result: Result<CellAnswer, CellRefusal>, of number: UInt64) throws(Violation) {
        guard calls.contains(number) else { return }
        if case .failure(let refusal) = result, refusal.kind == .unavailable { return }
        throw Violation(.session, "a master responds to a call of an earlier epoch with \(result)")
    }
}

/// Checks that a client receives the notices of each epoch without a gap, and that each later epoch begins
/// with a fail-over notice. A gap means that the master took a notice for acknowledged that never arrived.
struct CellNoticeChecker {
    private var epoch: UInt64 = 0
    private var lastNotice: UInt64 = 0

    mutating func onUpdate(_ update: SessionUpdate) throws(Violation) {
        guard !update.hasEnded, update.caller.epoch >= epoch else { return }
        if update.caller.epoch > epoch {
            guard epoch == 0 || update.notices.first?.kind == .failOver else {
                throw Violation(
                    .session,
                    "session \(update.caller.session) enters epoch \(update.caller.epoch) without a fail-over notice"
                )
            }
            (epoch, lastNotice) = (update.caller.epoch, 0)
        }
        for notice in update.notices {
            guard notice.number <= lastNotice + 1 else {
                throw Violation(
                    .session,
                    "session \(update.caller.session) gets notice \(notice.number) after \(lastNotice)")
            }
            lastNotice = max(lastNotice, notice.number)
        }
    }
}

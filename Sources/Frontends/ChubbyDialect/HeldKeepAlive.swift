import ChubbyProtocol
import NIOCore

/// A `KeepAlive` of a client without streams, held until there is something to tell or its time is over (Burrows 2006, 2.8).
///
/// It renews the lease when it arrives, and once more before it is answered.
final class HeldKeepAlive: SessionLink {
    private let desk: CellDesk
    private var message: KeepAlive
    private let certified: String?
    private var answer: ((Result<SessionUpdate, CellRefusal>) -> Void)?
    private var link: UInt64 = 0
    private let number: UInt64
    private let arrival = NIODeadline.now()
    private var heldMillis: UInt64 = 0
    private var notices: [Notice] = []
    private var timer: Scheduled<Void>?

    init(
        _ message: KeepAlive, certified: String?, at desk: CellDesk,
        answer: @escaping (Result<SessionUpdate, CellRefusal>) -> Void
    ) {
        (self.desk, self.message, self.certified, self.answer, number) = (
            desk, message, certified, answer, message.number
        )
        self.message.number = 1
        link = desk.open(self)
        desk.keepAlive(self.message, on: link, certified: certified)
    }

    func send(_ update: SessionUpdate) {
        notices += update.notices
        guard update.answers != 0 || update.hasEnded else { return renewAgain() }
        let mayHold =
            message.holdMillis > 0 && message.caller.session != 0 && !update.hasEnded && notices.isEmpty
        guard mayHold else {
            var update = update
            (update.answers, update.notices) = (number, notices)
            // The client counts from when it sent the request.
            if update.leaseMillis > 0 { update.leaseMillis += heldMillis }
            return finish(.success(update))
        }
        let hold = min(message.holdMillis, update.leaseMillis * 3 / 4)
        timer = desk.loop.assumeIsolated().scheduleTask(in: .milliseconds(Int64(hold))) { self.renewAgain() }
    }

    private func renewAgain() {
        guard let timer = timer.take() else { return }
        timer.cancel()
        (message.holdMillis, heldMillis) = (0, UInt64((NIODeadline.now() - arrival).nanoseconds / 1_000_000))
        desk.keepAlive(message, on: link, certified: certified)
        desk.backend?.onReadComplete()
    }

    func hangUp(_ refusal: CellRefusal) { finish(.failure(refusal)) }

    private func finish(_ result: Result<SessionUpdate, CellRefusal>) {
        let answer = answer
        cancel()
        answer?(result)
    }

    func cancel() {
        answer = nil
        timer.take()?.cancel()
        desk.close(link: link)
    }
}

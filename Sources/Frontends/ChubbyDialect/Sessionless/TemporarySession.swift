import ChubbyProtocol
import NIOCore

/// A session that the server holds for the duration of one sessionless call. It caches nothing.
///
/// The desk keeps it alive as a link, so it ends at the backend even if its owner is gone. Used on the desk's
/// event loop only.
final class TemporarySession: SessionLink {
    private static let retryInterval: TimeAmount = .milliseconds(200)
    /// A proxy that is stopping or reconnecting does not respond at all.
    private static let beginTimeout: TimeAmount = .seconds(15)

    private let desk: CellDesk
    private var link: UInt64 = 0
    private var principal: String = ""
    private var caller: Caller?
    private var acknowledged: UInt64 = 0
    private var leaseEnd: NIODeadline = .distantPast
    private var timer: Scheduled<Void>?
    private var beginTimer: Scheduled<Void>?
    private var isEnding: Bool = false
    private var onBegun: ((Caller) -> Void)?
    private var onLost: ((CellRefusal) -> Void)?
    private var onEnded: (() -> Void)?

    init(at desk: CellDesk) { self.desk = desk }

    /// `onLost` runs if the session cannot begin, or is cut off before `end`.
    func begin(
        as principal: String, onBegun: @escaping (Caller) -> Void, onLost: @escaping (CellRefusal) -> Void
    ) {
        (self.principal, self.onBegun, self.onLost) = (principal, onBegun, onLost)
        var message = KeepAlive()
        (message.number, message.principal) = (1, principal)
        link = desk.open(self)
        beginTimer = desk.loop.assumeIsolated().scheduleTask(in: Self.beginTimeout) {
            self.hangUp(CellRefusal(.unavailable, "timed out waiting for the cell's master"))
        }
        submit(message)
    }

    /// Ends the session, which closes its handles. `completion` runs when that has succeeded or failed once.
    func end(completion: @escaping () -> Void = {}) {
        guard !isEnding else { return completion() }
        (isEnding, onBegun, onLost, onEnded) = (true, nil, nil, completion)
        timer.take()?.cancel()
        // A session that has not begun yet is ended by its first update.
        if caller != nil { keepAlive() }
    }

    func send(_ update: SessionUpdate) {
        guard !update.hasEnded else {
            caller = nil
            return hangUp(CellRefusal(.unavailable, "the call's session has expired"))
        }
        beginTimer.take()?.cancel()
        let isFirst: Bool = caller == nil
        caller = update.caller
        acknowledged = update.notices.last?.number ?? acknowledged
        if update.answers != 0 { leaseEnd = .now() + .milliseconds(Int64(update.leaseMillis)) }
        guard !isEnding else { return isFirst ? keepAlive() : () }
        if update.answers != 0 {
            keepAlive(after: .milliseconds(max(50, Int64(update.leaseMillis / 3))))
        }
        onBegun.take()?(update.caller)
    }

    func hangUp(_ refusal: CellRefusal) {
        desk.close(link: link)
        beginTimer.take()?.cancel()
        timer.take()?.cancel()
        let (lost, ended): (((CellRefusal) -> Void)?, (() -> Void)?) = (onLost, onEnded)
        (isEnding, onBegun, onLost, onEnded) = (true, nil, nil, nil)
        // If this member becomes the master again, it takes the session over, and writes would wait for it.
        if caller != nil, !desk.isStopped, NIODeadline.now() < leaseEnd {
            link = desk.open(self)
            keepAlive(after: Self.retryInterval)
        }
        lost?(refusal)
        ended?()
    }

    private func keepAlive(after delay: TimeAmount) {
        timer?.cancel()
        timer = desk.loop.assumeIsolated().scheduleTask(in: delay) { self.keepAlive() }
    }

    private func keepAlive() {
        guard let caller else { return }
        var message = KeepAlive()
        (message.caller, message.number, message.acknowledged, message.ends) = (
            caller, 1, acknowledged, isEnding
        )
        submit(message)
    }

    private func submit(_ message: KeepAlive) {
        desk.keepAlive(message, on: link, certified: principal)
        desk.backend?.onReadComplete()
    }
}

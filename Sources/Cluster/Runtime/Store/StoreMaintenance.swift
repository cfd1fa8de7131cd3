import Automata
import Coordination
import Member
import Paxos
import Replica
import Synchronization
import WriteAheadLog

/// A thread for what takes long and must not hold up the others: making the store durable, and making it anew.
final class StoreMaintenance: Sendable {
    private enum Work: Sendable {
        case synchronize(upTo: Slot)
        case copy(StoreCopySource)
        case catchUp(StoreCopy, [Entry])
        case place(StoreCopy)
        case discard(StoreCopy)
        case stop
    }

    /// A pause in a flush lasts this many times as long as the step before it.
    private static let pausePerStep: UInt64 = 4
    private static let longestPause: TimeSpan = .milliseconds(50)

    private let mailbox = Mailbox<Work>(capacity: .max)
    private let store: CurrentStore
    private let folders: StoreFolders
    private let host: Mailbox<HostInput>
    private let instruments: Instruments
    private let families: [any Space.Type]
    private let history: ChangeJournal.Retention?
    private let isStopping = Atomic<Bool>(false)

    init(
        store: CurrentStore, folders: StoreFolders, host: Mailbox<HostInput>, instruments: Instruments,
        families: [any Space.Type] = Ledger.families, history: ChangeJournal.Retention? = nil
    ) {
        self.history = history
        self.families = families
        self.store = store
        self.folders = folders
        self.host = host
        self.instruments = instruments
    }

    func synchronize(upTo slot: Slot) { mailbox.send(.synchronize(upTo: slot)) }
    /// Begins a copy; answered by `.storeCopied`.
    func copy(_ source: StoreCopySource) { mailbox.send(.copy(source)) }
    /// Applies to a copy what followed it, and makes it durable; answered by `.storeCopied`.
    func catchUp(_ copy: StoreCopy, _ entries: [Entry]) { mailbox.send(.catchUp(copy, entries)) }
    /// Makes a copy the store that a restart finds; answered by `.storePlaced`.
    func place(_ copy: StoreCopy) { mailbox.send(.place(copy)) }
    func discard(_ copy: StoreCopy) { mailbox.send(.discard(copy)) }
    /// Lets the thread finish what it has, but for a copy, and end.
    func stop() {
        isStopping.store(true, ordering: .relaxed)
        mailbox.send(.stop)
    }

    /// The body of the thread.
    func run() {
        var works: [Work] = []
        while true {
            mailbox.take(into: &works, until: nil)
            for work in works {
                if case .stop = work { return }
                carryOut(work)
            }
            // A copy, and through it its files, is not kept until there is something else to do.
            works.removeAll()
        }
    }

    private func carryOut(_ work: Work) {
        switch work {
        case .stop: break
        case .synchronize(let slot):
            do {
                instruments.storeSync.record(try flush())
                host.send(.stored(upTo: slot))
            } catch {
                host.send(.storeFailed(storeError(error)))
            }
        case .copy(let source):
            answer {
                let view = try source == .point ? store.store.openPoint() : store.store.openView()
                defer { view.close() }
                return try StoreCopy(of: view, in: folders, families: families, history: history) {
                    if isStopping.load(ordering: .relaxed) {
                        throw StoreError(.failed, "the process is stopping")
                    }
                    try relieveStore()
                }
            }
        case .catchUp(let copy, let entries):
            answer {
                do {
                    try relieveStore()
                    try copy.apply(entries)
                    try copy.synchronize()
                } catch {
                    folders.discard(copy.folder)
                    throw error
                }
                return copy
            }
        case .place(let copy):
            let result = Result {
                try relieveStore()
                try folders.use(copy.folder)
            }
            host.send(.storePlaced(result.mapError { storeError($0) }))
        case .discard(let copy): folders.discard(copy.folder)
        }
    }

    /// Flushes the store, and returns the time that this took without its pauses.
    ///
    /// All members flush at about the same time. At full speed, a large flush takes a core and the disk from the
    /// requests for seconds. The pauses are bounded, so that a flush also ends when the writes have stopped.
    private func flush() throws -> TimeSpan {
        var stepBegun: Instant = MonotonicClock.now()
        var busyNanoseconds: UInt64 = 0
        try store.store.synchronize(at: .gentle) { isAhead in
            let step: TimeSpan = MonotonicClock.now().since(stepBegun)
            busyNanoseconds += step.nanoseconds
            if isAhead, !isStopping.load(ordering: .relaxed) {
                pause(min(step * Self.pausePerStep, Self.longestPause))
            }
            stepBegun = MonotonicClock.now()
        }
        return TimeSpan(nanoseconds: busyNanoseconds)
    }

    /// The member asks for no durable point while a copy is made. What is written meanwhile is brought to the disk here,
    /// or the thread that writes would have to do it when the store's memory is full.
    private func relieveStore() throws {
        let store = try store.store
        guard store.syncFailure == nil, store.isBehind else { return }
        do { try store.synchronize() } catch {
            // Nothing may be read from now on, whatever becomes of the copy.
            if store.syncFailure != nil { host.send(.storeFailed(storeError(error))) }
            throw error
        }
    }

    private func answer(_ body: () throws -> StoreCopy) {
        host.send(.storeCopied(Result(catching: body).mapError { storeError($0) }))
    }

    private func storeError(_ error: any Error) -> StoreError {
        switch error {
        case let error as StoreError: error
        case let error as DataDirectoryError: StoreError(error.code == .full ? .full : .failed, error.message)
        default: StoreError(.failed, "\(error)")
        }
    }
}

import Coordination
import LayeredStore
import Synchronization

/// The data file of a layered store, as LMDB has it. Which of its states a restart finds stands in a file of its own beside
/// it (`PointFile`).
final class LMDBFile: DataFile {
    let environment: Environment
    private let options: LMDBStore.Options
    /// Held while a transaction is committed, and by others for a few microseconds.
    private let reserve: Mutex<SpaceReserve>
    private let lowMark = Atomic<Bool>(false)
    private let used: Atomic<Int>
    /// The file size that the writes in memory may need. A flush must keep asking for it: if it asked only for
    /// the pages in use, each piece would clear `isSpaceLow` and admit writes that the disk cannot hold.
    private let requestedEnd: Atomic<Int> = Atomic(0)

    init(_ environment: Environment, _ options: LMDBStore.Options) {
        self.environment = environment
        self.options = options
        var reserve = SpaceReserve(descriptor: environment.descriptor)
        reserve.keep(behind: environment.usedBytes)
        lowMark.store(reserve.isLow, ordering: .relaxed)
        used = Atomic(environment.usedBytes)
        self.reserve = Mutex(reserve)
    }

    func makeView() -> any DataFileView { ReadView(environment) }

    func write(_ body: (any DataFileTransaction) throws -> Void) throws {
        try environment.write { try commit(body) }
    }

    private func commit(_ body: (any DataFileTransaction) throws -> Void) throws {
        let transaction = WriteTransaction(environment)
        try transaction.begin()
        do { try body(transaction) } catch {
            transaction.abort()
            throw error
        }
        try withReserve { reserve in
            do {
                try transaction.commit()
            } catch let error as StoreError where error.code == .failed {
                // The library takes a write that was cut short for a broken disk.
                guard reserve.foundNoRoom(behind: environment.usedBytes) else { throw error }
                throw StoreError(.full, "\(error.message): the disk is full")
            }
            try environment.publishCommit()
        }
    }

    func writeBack() throws {
        if options.synchronises, options.writeBack(environment.descriptor) != 0 {
            throw StoreError(system: "writing back", StoreDirectory.dataName)
        }
    }

    // MARK: Points

    func holdLatest() throws -> any HeldState {
        // The flush has written its layers, and the next write asks for what remains in memory.
        requestedEnd.store(0, ordering: .relaxed)
        return try withReserve { _ in try environment.holdLatest() }
    }

    func synchronize() throws { try environment.synchronize(options) }

    func makePoint(_ state: any HeldState) throws {
        guard let view = state as? HeldView else { preconditionFailure("a state of another file: \(state)") }
        if let damage = environment.integrity.damage { throw damage }
        environment.integrity.saveChecksums(flush: environment.pointFile.nextSequence)
        try environment.pointFile.write(
            view.snapshot.meta, dataBytes: view.dataBytes, digest: view.snapshot.digest, options)
        environment.integrity.mapped.unmap(usedBytes: usedBytes)
    }

    // MARK: Room

    var usedBytes: Int { used.load(ordering: .relaxed) }
    var byteLimit: Int? { options.mapBytes }
    var isSpaceLow: Bool { lowMark.load(ordering: .relaxed) }

    func setRoomAside(for bytes: Int) -> Bool {
        requestedEnd.store(usedBytes + bytes, ordering: .relaxed)
        // Whoever has it now asks for room himself.
        let isAsked = reserve.withLockIfAvailable { reserve in
            reserve.keep(behind: usedBytes, growingTo: usedBytes + bytes)
            lowMark.store(reserve.isLow, ordering: .relaxed)
            return true
        }
        return isAsked ?? false
    }

    /// No transaction is committed meanwhile.
    private func withReserve<R>(_ body: (inout SpaceReserve) throws -> sending R) rethrows -> sending R {
        try reserve.withLock { reserve in
            defer { lowMark.store(reserve.isLow, ordering: .relaxed) }
            let result = try body(&reserve)
            let used = environment.usedBytes
            self.used.store(used, ordering: .relaxed)
            reserve.keep(behind: used, growingTo: requestedEnd.load(ordering: .relaxed))
            return result
        }
    }

    var size: DataFileSize { environment.size() }
}

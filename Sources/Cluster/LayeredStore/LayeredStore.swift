import Coordination
import Synchronization

/// The ordered store: tables in a data file, and in front of it in memory what was written since the last `synchronize`.
///
///     write ─► newest layer ─► (synchronize) sealed layer ─► data file, in sorted pieces ─► sync, point
///     read  ◄─ newest layer ◄──────────────── sealed layer ◄─ data file
///
/// Nothing that a request waits for is written to the disk here: the log makes requests durable, and `synchronize`
/// makes the store catch up from time to time. A store always opens in the state of its last `synchronize` that
/// returned, whether the process ended well, was killed, or the machine lost power.
///
/// The layers exist because a lone put changes about seven pages of the data file, and the next put changes
/// most of them again. A sealed layer writes each page once.
public final class LayeredStore: OrderedStore, @unchecked Sendable {
    public struct Options: Sendable {
        /// What is kept in memory at most before a write waits until it is in the data file. A host that synchronises
        /// while `isBehind` says so never comes to that.
        public var memoryBytes = 256 << 20
        /// A data file of this size may have twice as much, since its points are further apart.
        public var largeFileBytes = 512 << 20
        /// The most rows that go to the data file at once; `PointPace` bounds their bytes.
        public var pieceRows = 10_000
        /// A smaller flush is over too soon to be worth spreading out.
        var pacedFromBytes: Int = 16 << 20
        /// Without it, all writes stay on the heap until they are flushed.
        package var scratch: ScratchSpace?
        public init() {}
    }

    /// Every read searches all layers, so repeated attempts at a staged command must not keep adding them.
    private static let mostLayersForStaging: Int = 8

    let options: Options
    let file: any DataFile
    private let state: Mutex<State>
    /// Moves on when a layer is sealed: a view of the file that was opened before has nothing of what is sealed later.
    private let generation = Atomic<UInt64>(0)
    private let views = Mutex<[LayeredView]>([])
    /// Held while a point is made.
    private let pointLock = Mutex<Void>(())
    /// Held while a transaction writes to the newest layer, and while that is sealed.
    private let writing = Mutex<Void>(())
    /// Used by the thread that writes.
    private var transaction: LayeredTransaction?
    private var isWriting = false
    let room: RoomKeeper
    let identity = StoreIdentity()

    private struct State {
        /// Newest first. Only the newest is written to.
        var layers: [MemoryLayer]
        /// How many of them no flush has taken yet. Only staging makes that more than one.
        var unsealedLayers: Int = 1
        /// The last transaction that is committed.
        var committed: UInt64 = 0
        /// What a restart finds, which must stay as it is until that is another state.
        var point: any HeldState
        var syncFailure: StoreError?
    }

    /// Over a file that has been opened at `point`.
    public init(_ file: any DataFile, at point: any HeldState, options: Options = Options()) {
        self.file = file
        self.options = options
        state = Mutex(State(layers: [MemoryLayer(scratch: options.scratch)], point: point))
        room = RoomKeeper(file)
    }

    deinit {
        // Views are closed before the file is.
        transaction = nil
        views.withLock { $0.removeAll() }
    }

    package var dataFile: any DataFile { file }

    // MARK: Reading

    public func read<R>(_ body: (any OrderedReader) throws -> R) throws -> R {
        let view = try takeView()
        defer { giveBack(view) }
        return try body(view)
    }

    public func openView() throws -> any OrderedView { try OpenView(self) }

    /// The state of the last `synchronize` that returned. To be read by one thread at a time.
    public func openPoint() throws -> any OrderedView { state.withLock { $0.point } }

    /// Of what is committed.
    func takeView() throws -> LayeredView {
        while true { if let view = try view(of: look()) { return view } }
    }

    /// The layers at one moment, and the last transaction that they have.
    struct Look {
        fileprivate let generation: UInt64
        fileprivate let layers: [MemoryLayer]
        fileprivate let committed: UInt64
    }

    func look() -> Look {
        let generation = generation.load(ordering: .acquiring)
        return state.withLock {
            Look(generation: generation, layers: $0.layers, committed: $0.committed)
        }
    }

    /// The file is looked at after the layers, so that nothing is missing that has gone from them to it meanwhile. Nil
    /// where what came later than the look may be on its way as well.
    func view(of look: Look) throws -> LayeredView? {
        let view = views.withLock { $0.popLast() } ?? LayeredView(file)
        try view.begin(look.layers, at: look.committed)
        if generation.load(ordering: .acquiring) == look.generation { return view }
        giveBack(view)
        return nil
    }

    func giveBack(_ view: LayeredView) {
        view.end()
        views.withLock { $0.append(view) }
    }

    // MARK: Writing

    public func write<R>(_ body: (any OrderedTransaction) throws -> R) throws -> R {
        precondition(!isWriting, "a transaction within a transaction")
        if isFull { try synchronize() }
        if let lack = room.lack { throw lack }
        return try writing.withLock { _ in
            isWriting = true
            defer { isWriting = false }
            // The lock guards no state that the result could take along.
            nonisolated(unsafe) let result = try writeAlone(body)
            return result
        }
    }

    private func writeAlone<R>(_ body: (any OrderedTransaction) throws -> R) throws -> R {
        let transaction = transaction ?? LayeredTransaction(file, of: identity)
        self.transaction = transaction
        let (layers, committed) = state.withLock { ($0.layers, $0.committed) }
        try transaction.beginWriting(layers, at: committed + 1)
        do {
            let result = try body(transaction)
            try room.admit(transaction.layers, grows: transaction.grows)
            layers[0].countTransaction()
            layers[0].publishSize()
            let published: MemoryLayer? = transaction.publishedLayer
            published?.publishSize()
            try state.withLock { state in
                // It rests on what was read, which nobody can rely on any more.
                if let failure = state.syncFailure { throw failure }
                state.committed = committed + 1
                guard let published else { return }
                state.layers.insert(published, at: 0)
                state.unsealedLayers += 1
            }
            transaction.commit()
            return result
        } catch {
            transaction.abort()
            layers[0].publishSize()
            throw error
        }
    }

    /// Begins a transaction on the committed state that another thread can use while the writer goes on.
    package func beginStaging() throws -> any StagingTransaction & Sendable {
        let staging = LayerStagingTransaction(self)
        try writing.withLock { _ in
            // It overwrites the versions that have its number, so no other transaction may have that number.
            let (layers, number): ([MemoryLayer], UInt64) = state.withLock { state in
                state.committed += 1
                let seen: [MemoryLayer] = state.layers
                // Its searches would have to step over all that the writer adds to a layer that it sees.
                if state.unsealedLayers < Self.mostLayersForStaging {
                    state.layers.insert(MemoryLayer(scratch: options.scratch), at: 0)
                    state.unsealedLayers += 1
                }
                return (seen, state.committed)
            }
            try staging.beginWriting([MemoryLayer(scratch: options.scratch)] + layers, at: number)
        }
        return staging
    }

    // MARK: Durability

    /// Makes what is committed the point: it goes to the data file, and that to the disk. It may be called on any
    /// thread while another writes; a second call waits for the first.
    ///
    /// Throws `.full` where the disk has no room; `syncFailure` is nil then, nothing is lost and a later call may
    /// pass. After a sync has failed every further call does, and so does every write, as what is read may be wrong: the
    /// system takes what it could not write for written. Only `openPoint` can be relied on then.
    public func synchronize() throws { try synchronize(at: .brisk) }

    public func synchronize(at pace: PointPace) throws { try synchronize(at: pace) { _ in } }

    /// - Parameter afterStep: learns whether the flush is ahead of the writes, in which case it may pause.
    package func synchronize(at pace: PointPace, afterStep: (_ isAhead: Bool) -> Void) throws {
        try pointLock.withLock { _ in
            var steps = try beginPoint(at: pace)
            while try steps.next() { afterStep(steps.isAheadOfWrites) }
        }
    }

    /// What `synchronize` does, for a host that lets others write between its steps. Only one such thing at a time.
    package func beginPoint(at pace: PointPace = .gentle) throws -> PointSteps {
        if let syncFailure { throw syncFailure }
        return PointSteps(self, sealed: seal(), pace: pace)
    }

    /// What a sync has failed with: what is read may be wrong since, and no later `synchronize` passes.
    public var syncFailure: StoreError? { state.withLock { $0.syncFailure } }

    func notingSyncFailure(_ body: () throws -> Void) throws {
        do { try body() } catch let error as StoreError {
            state.withLock { $0.syncFailure = error }
            throw error
        }
    }

    /// Begins a new layer; what is written from now on is not among what is returned, newest first.
    func seal() -> [MemoryLayer] {
        writing.withLock { _ in
            state.withLock { state in
                if !state.layers[0].isEmpty || state.unsealedLayers > 1 {
                    state.layers.insert(MemoryLayer(scratch: options.scratch), at: 0)
                    state.unsealedLayers = 1
                    generation.add(1, ordering: .releasing)
                }
                return Array(state.layers.dropFirst())
            }
        }
    }

    /// The file has all that the sealed layers hold but `rest`.
    func replaceSealed(by rest: [MemoryLayer]) {
        state.withLock { $0.layers.replaceSubrange($0.unsealedLayers..., with: rest) }
        room.noteWrittenOut()
    }

    func isPoint(_ held: any HeldState) -> Bool { state.withLock { $0.point.number == held.number } }

    func use(point: any HeldState) {
        // What is let go of gives its view back to the file, for which nobody should wait.
        let earlier = state.withLock { state in
            defer { state.point = point }
            return state.point
        }
        withExtendedLifetime(earlier) {}
    }

    // MARK: Size

    /// About how many bytes have been written since the last `synchronize`. They are in memory.
    public var bytesWrittenSincePoint: Int {
        state.withLock { $0.layers.reduce(0) { $0 + $1.size } }
    }

    var newestLayerBytes: Int { state.withLock { $0.layers[0].size } }

    /// Leaves out the writes of one staged command, which would otherwise stop all others until they are flushed.
    private var backlogBytes: Int {
        state.withLock { state in
            state.layers.reduce(0) { $0 + $1.size } - state.layers.reduce(0) { max($0, $1.stagedBytes) }
        }
    }

    private var memoryLimit: Int {
        guard file.usedBytes >= options.largeFileBytes else { return options.memoryBytes }
        return 2 * min(options.memoryBytes, .max / 2)
    }

    /// Whether so much has been written since the last `synchronize` that the caller should let it come to an end
    /// before writing more.
    public var isBehind: Bool { backlogBytes >= memoryLimit / 2 }

    var isNearlyBehind: Bool { backlogBytes >= memoryLimit / 8 * 3 }

    /// Whether the next write synchronises before it begins.
    public var isFull: Bool { backlogBytes >= memoryLimit }

    /// Whether the disk refused room that the store wanted to set aside. The caller should refuse what makes
    /// the store grow and go on with what makes it shrink. It ends by itself with a write or a `synchronize`
    /// after there is room again.
    public var isSpaceLow: Bool { file.isSpaceLow }

    /// Of the whole, and of what holds something. Pages behind the end of the point's state that hold nothing are left
    /// out: a restart gives them back, and so does a copy.
    public var size: (total: Int, inUse: Int) {
        let size = file.size
        let memory = bytesWrittenSincePoint
        return (max(size.inUse, min(size.file, size.point)) + memory, size.inUse + memory)
    }

    /// Bytes of the file, up to the last page in use, that hold nothing.
    package var spareBytes: Int {
        let size = file.size
        return size.file - size.inUse
    }

    /// Synchronises. The store closes when it and its views are let go of.
    public func close() { try? synchronize() }
}

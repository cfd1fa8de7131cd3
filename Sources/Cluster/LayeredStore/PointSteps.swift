import Coordination

/// The steps by which what is committed becomes the point, which a restart finds:
///
///     sealed layers ─► file and disk, a piece a step ─► they go ─► what the file has is held ─► sync ─► point ─► that before goes
///
/// A server takes one step after the other on a thread of its own; a simulation lets others write between them, and crashes
/// there. Whoever begins again after a step has thrown begins from the start.
public struct PointSteps {
    private enum Stage {
        case writingOut(LayerWriter)
        case holding
        case synchronizing(any HeldState)
        case naming(any HeldState)
        case done
    }

    private let store: LayeredStore
    private let pace: PointPace
    private let batchBytes: Int
    private let sealedBytes: Int
    private let sealedRows: Int
    private var stage: Stage

    /// A flush should end when the next one has gathered this share of its size.
    private static let completionTarget: Double = 0.75

    init(_ store: LayeredStore, sealed: [MemoryLayer], pace: PointPace) {
        self.store = store
        self.pace = pace
        batchBytes = sealed.first.map { $0.size / max($0.transactions, 1) } ?? 0
        sealedBytes = sealed.reduce(0) { $0 + $1.size }
        sealedRows = sealed.reduce(0) { $0 + $1.amount.versions }
        stage = sealed.isEmpty ? .holding : .writingOut(LayerWriter(sealed, store.options))
    }

    /// Whether a large flush can wait before its next piece and still keep up with the writes that go on meanwhile.
    var isAheadOfWrites: Bool {
        guard case .writingOut(let writer) = stage, pace == .gentle,
            sealedBytes >= store.options.pacedFromBytes, !store.isNearlyBehind
        else { return false }
        let gathered: Double = Double(store.newestLayerBytes) / Double(sealedBytes)
        return gathered > 0
            && gathered < Self.completionTarget * Double(writer.rowsWritten) / Double(sealedRows)
    }

    /// Takes the next step; false when there was none.
    public mutating func next() throws -> Bool {
        switch stage {
        case .writingOut(var writer):
            let bytes = (store.isNearlyBehind ? .brisk : pace).pieceBytes(afterBatchesOf: batchBytes)
            if try store.room.whileWritingOut({ try writer.writePiece(ofBytes: bytes, to: store.file) }) {
                try store.notingSyncFailure { try store.file.writeBack() }
                if let rest = writer.dropWrittenHistory() { store.replaceSealed(by: rest) }
                stage = .writingOut(writer)
            } else {
                store.replaceSealed(by: [])
                stage = .holding
            }
        case .holding:
            let latest = try store.file.holdLatest()
            stage = store.isPoint(latest) ? .done : .synchronizing(latest)
        case .synchronizing(let state):
            try store.notingSyncFailure { try store.file.synchronize() }
            stage = .naming(state)
        case .naming(let state):
            try store.notingSyncFailure { try store.file.makePoint(state) }
            store.use(point: state)
            stage = .done
        case .done: return false
        }
        return true
    }
}

extension OrderedStore {
    /// Makes a finished copy durable with two flushes. A start that finds the latest flush record damaged uses the one
    /// before it, which must not describe a part of the copy.
    package func synchronizeCompleteCopy() throws {
        try synchronize()
        // A flush without a change writes no record.
        try write { try AppliedState.setSlot(AppliedState(from: $0).slot, in: $0) }
        try synchronize()
    }
}

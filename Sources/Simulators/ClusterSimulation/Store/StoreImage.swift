import Coordination

/// A copy of what a view sees, made in pieces between which others write.
struct StoreCopying {
    let store: SimulatedStore
    /// It holds the view.
    private var writer: CheckpointWriter
    private var stream = CheckpointStream()

    init(of view: any OrderedView, in store: SimulatedStore, pieceBytes: Int) throws {
        self.store = store
        writer = try CheckpointWriter(of: view, receiver: CommandVersions(), pieceBytes: pieceBytes)
    }

    /// False when it is whole.
    mutating func next() throws -> Bool {
        guard let piece = try writer.next() else {
            try stream.expectEnd()
            return false
        }
        try piece.enveloped.withUnsafeBytes { try stream.receive($0, into: store.layers) }
        return true
    }
}

/// A whole store as bytes: the checkpoint of it, as a member sends it.
enum StoreImage {
    static func bytes(of reader: any OrderedReader) throws -> [UInt8] {
        var writer = try CheckpointWriter(of: reader, receiver: CommandVersions())
        var bytes: [UInt8] = []
        while let piece = try writer.next() { bytes += piece.enveloped }
        return bytes
    }

    /// Puts it into a store that is empty.
    static func write(_ bytes: [UInt8], to store: some OrderedStore) throws {
        var stream = CheckpointStream()
        try bytes.withUnsafeBytes { try stream.receive($0, into: store) }
        try stream.expectEnd()
    }
}

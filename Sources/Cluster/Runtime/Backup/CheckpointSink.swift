import Coordination

/// Puts a checkpoint into a store, and syncs now and then so that not all of it waits for the disk at the end.
package final class CheckpointSink {
    private static let syncBytes: Int = 32 << 20

    private let store: any OrderedStore
    private var stream = CheckpointStream()
    private var sinceSync: Int = 0

    package init(_ store: any OrderedStore) { self.store = store }

    package func receive(_ bytes: [UInt8]) throws {
        try bytes.withUnsafeBytes { try stream.receive($0, into: store) }
        sinceSync += bytes.count
        guard sinceSync >= Self.syncBytes else { return }
        sinceSync = 0
        try store.synchronize()
    }

    @discardableResult package func end() throws -> Restoration.Contents {
        try stream.expectEnd()
        try store.read { try stream.contents.judge($0) }
        guard let head = stream.contents.head else { preconditionFailure("a whole checkpoint has a head") }
        return .init(revision: head.revision, entries: stream.contents.rows, digest: stream.digest)
    }
}

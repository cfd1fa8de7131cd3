import Automata
import Synchronization
import WriteAheadLog

/// The keys with which members without credentials prove their IDs; see `PeerAuthenticator`.
///
/// They are kept in the file `dialback-keys`, so that a member is still known after it has moved, and while it repairs its
/// store and does not listen. A damaged file only costs new dialbacks, so it has no checksum.
final class DialbackKeys: Sendable {
    static let fileName: String = "dialback-keys"
    /// Stands for the key of a member of release 0.5, which sends none.
    static let noKey: UInt64 = 0

    private struct Entry {
        /// What this member presents to the other one. Each receiver gets another key, so none can pose as the sender.
        var own: UInt64 = .random(in: 1 ... .max)
        /// What the other member is known to present.
        var confirmed: UInt64?
    }

    private let state: Mutex<(entries: [ProcessID: Entry], isSaved: Bool)>
    private let directory: DataDirectory?

    /// Without a directory, the keys last as long as the process.
    init(in directory: DataDirectory? = nil) {
        self.directory = directory
        let bytes: [UInt8] = (try? directory?.read(Self.fileName)) ?? []
        state = Mutex(((try? bytes.withUnsafeBytes(Self.decode)) ?? [:], true))
    }

    func own(for receiver: ProcessID) -> UInt64 {
        state.withLock { state in
            if let entry: Entry = state.entries[receiver] { return entry.own }
            let entry = Entry()
            (state.entries[receiver], state.isSaved) = (entry, false)
            return entry.own
        }
    }

    func isOwn(_ key: UInt64, for receiver: ProcessID) -> Bool {
        state.withLock { $0.entries[receiver]?.own == key }
    }

    func isConfirmed(_ key: UInt64, of sender: ProcessID) -> Bool {
        state.withLock { $0.entries[sender]?.confirmed == key }
    }

    /// The sender's earlier key is no longer valid.
    func confirm(_ key: UInt64, of sender: ProcessID) {
        state.withLock { state in
            guard state.entries[sender]?.confirmed != key else { return }
            state.entries[sender, default: Entry()].confirmed = key
            state.isSaved = false
        }
    }

    var isSaved: Bool { state.withLock { $0.isSaved } }

    /// Writes the file if a key has changed. It blocks. After an error, the next call tries again.
    func save() {
        let entries: [ProcessID: Entry]? = state.withLock { state in
            defer { state.isSaved = true }
            return state.isSaved ? nil : state.entries
        }
        guard let entries else { return }
        var bytes: [UInt8] = []
        for (member, entry) in entries.sorted(by: { $0.key < $1.key }) {
            bytes.appendLittleEndian(member.rawValue)
            bytes.appendLittleEndian(entry.own)
            // The complement keeps a range of zeros in a damaged file from confirming `noKey`.
            bytes.appendLittleEndian(~(entry.confirmed ?? .max))
        }
        do { try directory?.replace(Self.fileName, with: bytes) } catch {
            state.withLock { $0.isSaved = false }
        }
    }

    private static func decode(_ bytes: UnsafeRawBufferPointer) throws -> [ProcessID: Entry] {
        var reader = PeerBodyReader(bytes)
        var entries: [ProcessID: Entry] = [:]
        while reader.remaining > 0 {
            let member = ProcessID(try reader.littleEndian())
            let own: UInt64 = try reader.littleEndian()
            let confirmed: UInt64 = ~(try reader.littleEndian(UInt64.self))
            if own != noKey {
                entries[member] = Entry(own: own, confirmed: confirmed == .max ? nil : confirmed)
            }
        }
        return entries
    }
}

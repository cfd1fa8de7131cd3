import Automata
import Simulation

/// Bytes of a store's file that differ from what was written, although the disk had acknowledged the write.
struct StoreDamage {
    enum Kind: CaseIterable {
        case flippedBit
        /// A sector holds what was written to another sector of the store or the WAL.
        case misdirectedWrite
        /// A sector, or the part of it that a later write filled, is still empty.
        case lostWrite

        var count: RunCount {
            switch self {
            case .flippedBit: .flippedStoreBits
            case .misdirectedWrite: .misdirectedStoreWrites
            case .lostWrite: .lostStoreWrites
            }
        }
    }

    private static let sector: Int = SimulatedFiles.sectorBytes
    /// The first two sectors stand for the file `point`. Each begins with a record of this size.
    private static let pointRecordBytes: Int = 28

    let kind: Kind
    let isInPoint: Bool
    private let path: String
    private let offset: Int
    private let bytes: [UInt8]

    /// The file of the store in use, or nil if the member has not flushed a store yet.
    private static func activeFile(in files: SimulatedFiles) -> (path: String, bytes: [UInt8])? {
        let prefix: String = SimulatedStore.directory + "/"
        let numbers: [UInt64] = files.paths.filter { $0.hasPrefix(prefix) }
            .compactMap { UInt64($0.dropFirst(prefix.count)) }
        guard let active: UInt64 = numbers.max() else { return nil }
        let path: String = "\(prefix)\(active)"
        guard let bytes: [UInt8] = files.bytes(of: path), bytes.count > 2 * sector else { return nil }
        return (path, bytes)
    }

    /// Flips a bit so that a start falls back to the flush before the latest one.
    init?(inLatestFlushRecordOf files: SimulatedFiles) {
        guard let (path, old): (String, [UInt8]) = Self.activeFile(in: files) else { return nil }
        let isSecondLater: Bool = old.withUnsafeBytes {
            $0.littleEndian(UInt64.self, at: 0) < $0.littleEndian(UInt64.self, at: Self.sector)
        }
        (kind, isInPoint, self.path) = (.flippedBit, true, path)
        offset = isSecondLater ? Self.sector : 0
        bytes = [old[offset] ^ 1]
    }

    /// Nil if the member has not flushed a store yet.
    init?(_ files: SimulatedFiles, _ random: inout SeededRandom) {
        guard let (path, old): (String, [UInt8]) = Self.activeFile(in: files) else { return nil }
        self.path = path
        kind = random.element(Kind.allCases)
        isInPoint = random.chance(250_000)
        let place: Int =
            isInPoint
            ? random.index(2) * Self.sector + random.index(Self.pointRecordBytes)
            : random.number(in: 2 * Self.sector...old.count - 1)
        let start: Int = place - place % Self.sector
        switch kind {
        case .flippedBit: (offset, bytes) = (place, [old[place] ^ (1 << UInt8(random.index(8)))])
        case .lostWrite:
            offset = random.coin() ? start : place
            bytes = [UInt8](repeating: 0, count: start + Self.sector - offset)
        case .misdirectedWrite:
            let paths: [String] = files.paths.filter { $0.hasPrefix(SimulatedLogDirectory.path + "/") }
            let other: [UInt8]? =
                paths.isEmpty || random.coin() ? nil : files.bytes(of: random.element(paths))
            let source: [UInt8] = other ?? old
            let from: Int = random.index(max(1, source.count / Self.sector)) * Self.sector
            (offset, bytes) = (start, [UInt8](source.dropFirst(from).prefix(Self.sector)))
        }
    }

    func strike(_ files: SimulatedFiles) {
        files.damage(path) { held in
            let end: Int = min(offset + bytes.count, held.count)
            if offset < end { held.replaceSubrange(offset..<end, with: bytes.prefix(end - offset)) }
        }
    }
}

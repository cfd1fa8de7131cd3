import ChubbyProtocol
import ProtobufWire

extension SpaceID {
    /// What Chubby's clients have.
    public static let cell = SpaceID(rawValue: 5)
}

/// The tables of the cell.
enum CellTable {
    /// One row; see `CellState`.
    static let state = FamilyTable(0, of: .cell)
    /// A path's `tableKey`, to its `CellNode`.
    static let nodes = FamilyTable(1, of: .cell)
    /// A file's `tableKey`, to its contents. They stand apart, so that listings and locks do not copy them.
    static let contents = FamilyTable(2, of: .cell)
    /// A session's number (8 bytes, big-endian), to its `CellSessionRecord`.
    static let sessions = FamilyTable(3, of: .cell)
    /// A path, a zero byte and a `HandleID`, to the `LockHold` of that handle.
    static let holds = FamilyTable(4, of: .cell)
    /// A `HandleID`, to the path whose lock it holds.
    static let held = FamilyTable(5, of: .cell)
    /// A path whose lock nobody gets for a while, to its `LockDelay`. The row outlasts the node, which may be ephemeral.
    static let delays = FamilyTable(6, of: .cell)
    /// A principal, to its `CellUsage`.
    static let usage = FamilyTable(7, of: .cell)
    /// The path of an ephemeral node, to nothing.
    static let ephemerals = FamilyTable(8, of: .cell)
    /// One row: up to which revision history has given up the family's changes.
    static let progress = FamilyTable(9, of: .cell)
}

extension CellPath {
    /// With a zero byte behind the directory, so that its children stand together. The root's is empty.
    var tableKey: [UInt8] { parent.map { $0.bytes + [0] + name } ?? [] }
}

extension FamilyTable {
    func record<Record: CodedMessage>(_ key: [UInt8], in reader: any OrderedReader) throws -> Record? {
        try withValue(of: key, in: reader) { try Record(stored: $0) }
    }
}

extension CodedMessage {
    init(stored bytes: UnsafeRawBufferPointer) throws {
        do { try self.init(decoding: Array(bytes)[...]) } catch {
            throw StoreError(.damaged, "cannot decode a stored \(Self.self): \(error)")
        }
    }
}

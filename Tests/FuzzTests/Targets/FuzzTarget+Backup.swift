import Automata
import Coordination

extension FuzzTarget {
    /// The input is a sequence of checkpoint pieces, each as kind (1 byte), length (2 bytes) and body. The
    /// target puts them into envelopes with checksums, and also passes the input to the stream reader
    /// unchanged.
    static let backup: FuzzTarget = FuzzTarget(name: "backup") {
        try [300, CheckpointWriter.pieceBytes].map { pieceBytes in
            try ImportedStore.sample().read { reader in
                var writer = try CheckpointWriter(of: reader, pieceBytes: pieceBytes)
                var bytes: [UInt8] = []
                while let piece = try writer.next() {
                    bytes.append(piece.kind.rawValue)
                    bytes.appendBigEndian(UInt16(piece.body.count))
                    bytes += piece.body
                }
                return bytes
            }
        }
    } parse: { input in
        var unframed = CheckpointStream()
        try? input.withUnsafeBytes { try unframed.verify($0) }
        let store = MemoryStore()
        var stream = CheckpointStream()
        var rest = input[...]
        while let kind = rest.popFirst().flatMap(CheckpointPiece.Kind.init) {
            let length = rest.prefix(2).reduce(0) { $0 << 8 | Int($1) }
            let piece = CheckpointPiece(kind, Array(rest.dropFirst(2).prefix(length)))
            rest = rest.dropFirst(2 + length)
            try piece.enveloped.withUnsafeBytes { try stream.receive($0, into: store) }
        }
        try stream.expectEnd()
        try store.read { try stream.contents.judge($0) }
        try store.write { try NewBeginning.begin(in: $0) }
        // A backup holds raw rows, so the store may report a damaged one at its first use. It must not trap.
        try ImportedStore(store).use()
    }
}

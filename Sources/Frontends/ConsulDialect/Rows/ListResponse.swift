import NIOCore

/// A JSON list that is encoded element by element, within the size limit of its request.
final class ListResponse {
    /// A long list is kept in pieces of about this size, which go to the socket as they are. One growing buffer would
    /// be copied several times, each time into memory that the kernel has to provide and clear.
    private static let pieceBytes: Int = 240 << 10

    private let writer = JSONWriter()
    private let budget: RequestBudget
    private var pieces: [ByteBuffer] = []
    private var bytesInPieces: Int = 0

    init(within budget: RequestBudget) {
        self.budget = budget
        writer.raw("[")
    }

    var isEmpty: Bool { bytesInPieces + writer.count == 1 }

    /// Returns the writer for exactly one more element.
    func next() throws -> JSONWriter {
        try budget.check(responseBytes: bytesInPieces + writer.count)
        writer.separate()
        if writer.count >= Self.pieceBytes { endPiece() }
        return writer
    }

    /// Ends the list. Call it once.
    func answer(isPretty: Bool) throws -> ConsulAnswer {
        writer.raw("]")
        if !pieces.isEmpty {
            endPiece()
            try budget.check(responseBytes: bytesInPieces)
            guard isPretty else { return ConsulAnswer(body: .pieces(pieces), type: "application/json") }
            for piece: ByteBuffer in exchange(&pieces, with: []) {
                piece.withUnsafeReadableBytes { writer.raw($0) }
            }
        }
        let whole: JSONWriter =
            isPretty ? writer.indented(by: "    ", limit: budget.maxResponseBytes) : writer
        try budget.check(responseBytes: whole.count)
        return ConsulAnswer(body: .raw(whole.bytes), type: "application/json")
    }

    private func endPiece() {
        bytesInPieces += writer.count
        pieces.append(writer.drain { ByteBuffer(bytes: $0) })
    }
}

import Automata

/// A message about one checkpoint, as on a connection of its own. The sender numbers its checkpoints
/// differently in each of its lives.
struct TransferMessage: Hashable {
    enum Content: Hashable {
        /// Whether the receiver takes one now; it does when it says that it has taken nothing yet.
        case greeting
        /// The image travels in the last piece; what the others hold is only their size.
        case piece(Int, of: Int, bytes: Int, image: [UInt8])
        /// So many pieces were taken.
        case taken(Int)
        case alive
        case installed
        /// This side has given it up, or never began.
        case ended
    }

    let number: UInt64
    let content: Content

    var size: Int {
        if case .piece(_, _, let bytes, let image) = content { return bytes + image.count }
        return 32
    }

    func trace(into hash: inout StableHash) {
        hash.combine(number)
        switch content {
        case .piece(let index, _, _, let image):
            hash.combine(UInt64(index))
            hash.combine(image)
        case .taken(let count): hash.combine(UInt64(count) << 8 | 1)
        case .alive: hash.combine(2)
        case .installed: hash.combine(3)
        case .ended: hash.combine(4)
        case .greeting: hash.combine(5)
        }
    }

    var traceText: String {
        switch content {
        case .piece(let index, let count, let bytes, let image):
            "checkpoint \(number % 1_000), piece \(index + 1) of \(count), \(bytes + image.count) bytes"
        default: "checkpoint \(number % 1_000): \(content)"
        }
    }
}

import Automata
import PeerLinks

/// How checkpoints travel.
struct TransferSettings {
    /// How long either side waits for the other: the server's limits.
    var times: LinkTimes
    var pieces = 1
    var pieceBytes = 0
    /// In so many of a thousand transfers one side hangs although it is alive.
    var hangsPerMille: UInt64 = 0
}

/// The checkpoints that a process sends, and the one that it receives. As in the server, few pieces are on
/// their way at once, and each side says at every tick that it is alive.
struct Transfers {
    static let piecesInFlight = 4

    struct Sending {
        let to: ProcessID
        let number: UInt64
        /// The store as it was when the receiver agreed to take it.
        var image: [UInt8]?
        var sent = 0
        var taken = 0
        var watch: TransferWatch
    }

    struct Receiving {
        let from: ProcessID
        let number: UInt64
        var pieces = 0
        /// It takes no more, and says at every tick that it is there.
        var hangs = false
        var watch: TransferWatch
    }

    let settings: TransferSettings
    var sending: [Sending] = []
    var receiving: Receiving?
}

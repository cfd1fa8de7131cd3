/// Why a cell has not done what was asked. Nothing was changed, unless the kind is `unavailable`.
package struct CellRefusal: Error, Hashable, Sendable, CustomStringConvertible {
    /// The raw value is the status of gRPC by which it travels.
    package enum Kind: UInt64, Sendable {
        case invalid = 3
        /// No such directory, or no such access list.
        case notFound = 5
        case alreadyExists = 6
        case denied = 7
        case overLimit = 8
        /// Another generation than the one that was named, or a directory that is not empty.
        case conflict = 9
        case staleSequencer = 10
        case invalidHandle = 11
        /// Not the master, or not of the caller's epoch. The client finds the master and asks again.
        case unavailable = 14
        case expired = 16
    }

    package let kind: Kind
    package let description: String

    package init(_ kind: Kind, _ description: String) {
        self.kind = kind
        self.description = description
    }

    package static let notMaster = CellRefusal(.unavailable, "this member is not the cell's master")
    package static let oldEpoch = CellRefusal(.unavailable, "the cell has another master, and another epoch")
    package static let expired = CellRefusal(.expired, "the session has ended")
    package static let staleSequencer = CellRefusal(.staleSequencer, "the sequencer is not valid any more")
    package static let nodeDeleted = CellRefusal(.invalidHandle, "the handle's node was deleted")
    package static let handleClosed = CellRefusal(.invalidHandle, "the handle is closed")
    package static let overtaken = CellRefusal(
        .conflict, "a call with a higher number has come before this one")
}

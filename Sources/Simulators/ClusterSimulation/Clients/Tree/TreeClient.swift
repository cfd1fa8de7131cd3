import Automata
import Coordination
import Paxos

/// One client of the tree, with what the process knows of it that serves it.
struct TreeClient {
    enum Phase: Hashable {
        /// Without a connection.
        case away
        /// It has seen more than its member had applied, and waits.
        case behind
        case caughtUp
        /// The log is asked whether the session may begin, or go on here.
        case attaching
        case open
    }

    let milliseconds: Int64
    let identity: ClientIdentity
    let password: [UInt8]

    var phase = Phase.away
    var process: ProcessID?
    /// Over which it was open last.
    var lastProcess: ProcessID?
    /// No other connection of the run has it.
    var connection: UInt64 = 0
    /// Nil before it has one, and when it is over.
    var session: SessionID?
    var attachment: Int64 = 0
    var order = ChangeOrder()
    /// Changes on this connection that have no outcome.
    var unanswered = 0
    /// The latest revision of the tree that it was told of.
    var seen: Int64 = 0
    /// Nothing is heard of it before.
    var silentUntil = Instant.zero
    /// Nil unless the plan confirms sessions.
    var confirmation: TreeClients.Confirmation?

    var actor: TreeActor {
        TreeActor(session: session ?? SessionID(0), attachment: attachment, identities: [identity])
    }
}

/// A member as clients of the tree find it.
struct TreeDoor {
    let process: ProcessID
    /// What can be read there, and what it has applied; nil while nothing can be relied on.
    let store: (any OrderedStore)?
    let applied: Slot
    let revision: Int64
    /// In milliseconds, by the clock of its machine.
    let time: Int64
}

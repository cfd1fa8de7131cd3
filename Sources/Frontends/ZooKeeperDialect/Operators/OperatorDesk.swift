import Synchronization

/// What operators are told of a server that it cannot see itself: where it was put, and how it was started.
package struct Installation: Sendable {
    /// Stands behind the version of Apache's server whose behaviour is offered, as in `3.9.5-synod-0.1.0`.
    package var release = "synod"
    /// 0 where nobody is listened to.
    package var clientPort = 0
    /// For encrypted connections alone; 0 as well.
    package var secureClientPort = 0
    /// Where the server keeps what it has applied, and its log. Shown, and looked into for their sizes.
    package var dataDirectory = ""
    package var logDirectory = ""
    /// Ticks, as Apache's servers are given them; 0 where nobody has said.
    package var initLimit = 0
    package var syncLimit = 0
    /// The text of the file from which the server was started.
    package var initialConfiguration = ""

    package init() {}
}

/// What a server keeps for its operators alone.
final class OperatorDesk: Sendable {
    let installation: Installation
    /// On the clock of `TrafficRecord`.
    let started = TrafficRecord.clock
    /// What Apache's server would trace. It can be set and read, and nothing here depends on it.
    private let mask = Atomic<Int64>(306)

    init(installation: Installation) { self.installation = installation }

    var version: String { "\(ZooKeeperServer.version)-\(installation.release)" }

    var traceMask: Int64 {
        get { mask.load(ordering: .relaxed) }
        set { mask.store(newValue, ordering: .relaxed) }
    }
}

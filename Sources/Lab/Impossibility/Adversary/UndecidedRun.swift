import Paxos

/// A run of the scheduler that keeps Paxos undecided, delivery by delivery, to watch.
package struct UndecidedRun {
    package struct Sent {
        package let number: Int
        package let to: Int
        package let label: String
    }

    package struct Delivery {
        package let process: Int
        /// The number of the message that was delivered; nil where the process began.
        package let received: Int?
        package let sentence: String
        package let sent: [Sent]
        package let state: String
        package let decides: Bool
        /// What a quorum has accepted at one ballot by then, which is the only thing that can still be decided; nil
        /// while there is no such value.
        package let settledOn: Bool?
    }

    package private(set) var deliveries: [Delivery] = []
    /// What the scheduler counted.
    package let lines: [String]
    /// Undecided for so long, safe, and decided afterwards where that was asked for.
    package let isAsClaimed: Bool

    package init(processes: Int, deliveries count: Int, seed: UInt64, omega: Bool) {
        let report = AdversaryReport(
            processes: processes, deliveries: count, seed: seed, omega: omega, watches: true)
        lines = report.lines
        isAsClaimed = report.stayedUndecided && report.isSafe && (!omega || report.decidedAt != nil)
        deliveries = report.watched
    }
}

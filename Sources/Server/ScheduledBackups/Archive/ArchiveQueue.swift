import Coordination
import Glibc
import Synchronization

/// Holds the applied commands until they have been stored. The replica thread adds to it and never waits for the destination.
package final class ArchiveQueue: Sendable {
    package struct Sealed: Sendable {
        package let segment: ArchiveSegment
        /// When the segment was ended.
        package let unixSeconds: Int
    }

    private struct State {
        var sealed: [Sealed] = []
        var sealedBytes: Int = 0
        var open: ArchiveSegment?
    }

    package static let segmentBytes: Int = 8 << 20

    private let maxBytes: Int
    private let state: Mutex<State> = Mutex(State())

    /// - Parameter maxBytes: beyond it the oldest segments are dropped, which leaves a gap in the archive.
    package init(maxBytes: Int = 256 << 20) { self.maxBytes = maxBytes }

    @Sendable package func add(_ commands: AppliedCommands) {
        state.withLock { (state: inout State) in
            if state.open?.append(commands) != true {
                seal(&state)
                state.open = ArchiveSegment(commands)
            }
            if state.open?.byteCount ?? 0 >= Self.segmentBytes { seal(&state) }
        }
    }

    /// Whether a whole segment waits, so that the next upload should not wait for the interval.
    package var hasBacklog: Bool { state.withLock { !$0.sealed.isEmpty } }

    /// Ends the current segment, unless it holds no command. Returns how many segments wait.
    package func seal() -> Int {
        state.withLock { (state: inout State) in
            if state.open?.byteCount != 0 { seal(&state) }
            return state.sealed.count
        }
    }

    package var oldest: Sealed? { state.withLock { $0.sealed.first } }

    package func remove(_ stored: ArchiveSegment) {
        state.withLock { if $0.sealed.first?.segment.slots == stored.slots { Self.removeOldest(&$0) } }
    }

    private func seal(_ state: inout State) {
        guard let segment: ArchiveSegment = state.open.take() else { return }
        state.sealed.append(Sealed(segment: segment, unixSeconds: time(nil)))
        state.sealedBytes += segment.byteCount
        while state.sealedBytes > maxBytes, state.sealed.count > 1 { Self.removeOldest(&state) }
    }

    private static func removeOldest(_ state: inout State) {
        state.sealedBytes -= state.sealed.removeFirst().segment.byteCount
    }
}

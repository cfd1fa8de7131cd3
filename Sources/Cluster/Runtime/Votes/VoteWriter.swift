import Automata
import Member
import Synchronization
import WriteAheadLog

/// Writes the files `votes` and `origin` on a thread of its own, so that no request waits for them.
///
/// A changed record is written once a second, and at once if it is the first or has a new conflict. A failed write, as on
/// a full disk, is tried again a second later.
final class VoteWriter: Sendable {
    private enum Work: Sendable {
        case write(VoteFile, isOriginal: Bool)
        case stop
    }

    private struct State {
        var stored: VoteFile?
        var offered: VoteFile?
        var offeredAt: Instant = .zero
        var isBusy: Bool = false
        var isOriginRecorded: Bool = false
        var isFailing: Bool = false
    }

    private static let interval: TimeSpan = .seconds(1)

    private let directory: DataDirectory
    private let report: Reporter
    /// At most one write waits, beside the last.
    private let mailbox = Mailbox<Work>(capacity: .max)
    private let state = Mutex(State())

    init(_ directory: DataDirectory, report: Reporter) { (self.directory, self.report) = (directory, report) }

    /// - Parameter isOriginal: The directory is no copy, or the other members have confirmed it.
    func offer(_ file: VoteFile, isOriginal: Bool, at now: Instant) {
        let isDue: Bool = state.withLock { state in
            let isUrgent: Bool = state.offered.map { $0.record.conflict != file.record.conflict } ?? true
            guard !state.isBusy, isUrgent || state.offeredAt + Self.interval <= now,
                state.stored != file || isOriginal && !state.isOriginRecorded
            else { return false }
            (state.offered, state.offeredAt, state.isBusy) = (file, now, true)
            return true
        }
        if isDue { mailbox.send(.write(file, isOriginal: isOriginal)) }
    }

    /// Makes `run` return after this last write.
    func stop(with file: VoteFile, isOriginal: Bool) {
        mailbox.send(.write(file, isOriginal: isOriginal))
        mailbox.send(.stop)
    }

    /// The body of the thread.
    func run() {
        var works: [Work] = []
        while true {
            mailbox.take(into: &works, until: nil)
            for work: Work in works {
                guard case .write(let file, let isOriginal) = work else { return }
                write(file, isOriginal: isOriginal)
            }
        }
    }

    private func write(_ file: VoteFile, isOriginal: Bool) {
        let before: State = state.withLock { $0 }
        if isOriginal { DirectoryOrigin.record(in: directory) }
        var isStored: Bool = true
        do {
            if before.stored != file { try file.write(to: directory) }
        } catch {
            isStored = false
            if !before.isFailing {
                report(.warning, "cannot store how far the other members have voted: \(error, as: "error")")
            }
        }
        state.withLock { state in
            if isStored { state.stored = file }
            state.isOriginRecorded = state.isOriginRecorded || isOriginal
            (state.isBusy, state.isFailing) = (false, !isStored)
        }
    }
}

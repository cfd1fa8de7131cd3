import Coordination
import Endpoints
import FileAccess
import Glibc
import Synchronization
import TextForms

/// The output of `--audit-log`: one JSON object per line, for each change, administrative request and denied request.
///
/// Every line tells how far the changes have been written, so a restart continues after a file's last line. Without such
/// a line it continues at the position in the data directory.
/// No method waits long for the output. While it is blocked, requests are dropped once its queue is full, and changes
/// stay in the member's history until it takes lines again.
package final class AuditFile: Sendable {
    package struct Failure: Error, CustomStringConvertible {
        package let description: String
    }

    private struct State {
        /// Nil until it is known where the changes start.
        var position: AuditPosition?
        /// The position in the `start` line that was written before the listeners opened.
        var firstPosition: AuditPosition?
        var savedPosition: AuditPosition?
        var storedAtStart: AuditPosition?
        var isBatchQueued: Bool = false
        /// Why the last batch was not written.
        var failure: FileFailure?
    }

    /// Ends a pass over the history that has used up its time.
    private struct OutOfTime: Error {}

    /// More than the longest line, which has a key of 1 KiB in escapes.
    private static let tailBytes: Int = 64 << 10
    private static let maxKeyBytes: Int = 1024
    private static let batchBytes: Int = 256 << 10
    /// How long `writeChanges` keeps a view, which holds on to old data of the store.
    private static let passTime: Duration = .seconds(1)
    /// How long a start waits for the first line of a new file.
    private static let firstLineTime: Duration = .seconds(5)

    private let output: OutputQueue
    /// Other outputs cannot be read back.
    private let isRegularFile: Bool
    private let positionFile: AuditPositionFile
    private let state: Mutex<State>

    /// - Parameter path: a file, `stdout` or `stderr`.
    package init(path: String, dataDirectory: String) throws(Failure) {
        positionFile = AuditPositionFile(dataDirectory: dataDirectory)
        do { output = try OutputQueue.open(path, mode: 0o600, removesPartialWrites: true) } catch {
            throw Failure(description: "cannot open the audit log \(path): \(error.reason)")
        }
        let regularTail: [UInt8]? = ["stdout", "stderr"].contains(path) ? nil : try Self.tail(of: path)
        let tail: [UInt8] = regularTail ?? []
        isRegularFile = regularTail != nil
        let positions: [AuditPosition] = tail.split(separator: UInt8(ascii: "\n")).compactMap {
            AuditPosition(line: Array($0))
        }
        state = Mutex(State(position: positions.last))
        // A crash may have cut the last line short.
        if let last: UInt8 = tail.last, last != UInt8(ascii: "\n") { output.add([UInt8(ascii: "\n")]) }
        output.whenResumed { [weak self] (lines: Int) in self?.append(type: "dropped", ["lines": lines]) }
    }

    package var usesStandardOutput: Bool { output === OutputQueue.standardOutput }

    /// Continues under the path, for tools that rotate logs by renaming them.
    package func reopen() {
        output.reopen()
        append(type: "start", [:], isDurable: isRegularFile)
    }

    /// - Parameter isDenial: false for administrative requests and logins.
    package func write(_ entry: AuditLog.Entry, isDenial: Bool) {
        let event: AuditEvent = entry.event
        let outcome: String = isDenial ? "denied" : entry.failure == nil ? "succeeded" : "failed"
        append(
            type: "request",
            [
                "api": event.api, "action": event.action, "outcome": outcome, "error": entry.failure,
                "principal": event.caller == AuditEvent.anonymous ? nil : event.caller,
                "address": event.address,
                "omitted": entry.omitted > 0 ? entry.omitted : nil,
            ])
    }

    /// Reads the position in the data directory. Call it before `includeChanges`.
    package func loadPosition() throws {
        let saved: AuditPosition? = try positionFile.load()
        state.withLock { $0.savedPosition = saved }
    }

    /// Decides where the changes start, before any client can write. The view may be behind.
    /// A file that does not end at that position gets it as a durable line, from which the member continues after a crash.
    package func includeChanges(after view: any OrderedReader) throws {
        let stored = AuditPosition(revision: try LedgerReader(view).revision())
        let (logged, saved): (AuditPosition?, AuditPosition?) = state.withLock {
            ($0.position, $0.savedPosition)
        }
        // A directory without a position is new or restored, so its next revisions may not be those that the file has.
        let first: AuditPosition = saved.map { logged ?? $0 } ?? min(logged ?? stored, stored)
        state.withLock { ($0.position, $0.storedAtStart) = (first, stored) }
        guard isRegularFile, first != logged else { return }
        append(type: "start", [:], isDurable: true)
        guard output.flush(until: .now + Self.firstLineTime), output.droppedLines == 0 else {
            throw Failure(description: "the first line of \(output.name) is not written yet")
        }
        state.withLock { $0.firstPosition = first }
    }

    /// Writes the `start` line, unless `includeChanges` has. The view must be current.
    package func begin(in view: any OrderedReader) throws {
        let current = AuditPosition(revision: try LedgerReader(view).revision())
        let hasStartLine: Bool = state.withLock { (state: inout State) in
            // The store has gone back, as with an old copy of the directory, and clients may have written since.
            if state.position.map({ $0 > current }) ?? true {
                state.position = state.storedAtStart ?? current
            }
            return state.position == state.firstPosition
        }
        if !hasStartLine { append(type: "start", [:], isDurable: isRegularFile) }
    }

    /// Copies the position to the data directory, if it has moved. Only one thread may call it.
    package func savePosition() throws(FileFailure) {
        let unsaved: AuditPosition? = state.withLock { $0.position == $0.savedPosition ? nil : $0.position }
        guard let unsaved else { return }
        try positionFile.save(unsaved)
        state.withLock { $0.savedPosition = unsaved }
    }

    /// Writes changes that the output does not have yet, for about `passTime` at most. Only one thread may call it.
    /// Call it again for the rest, also after a failure.
    package func writeChanges(from view: any OrderedReader) throws {
        let deadline: ContinuousClock.Instant = .now + Self.passTime
        guard try waitForBatch(until: deadline) else {
            throw Failure(description: "\(output.name) is blocked")
        }
        let current: Int64 = try LedgerReader(view).revision()
        guard let start: AuditPosition = state.withLock({ $0.position }), start.revision < current else {
            return
        }
        let cell: [UInt8] = try DataAPI.chubby.root(in: view).dropLast()
        var lines: String = ""
        var visited = AuditPosition(revision: start.revision)
        // A change becomes a line only when it is known whether its revision has another one.
        var pending: RecordedChange?
        func addPending(partial entries: Int = 0) {
            guard let change: RecordedChange = pending.take() else { return }
            let type = JSONValue.Member(name: "type", value: .text("change"))
            lines +=
                JSONValue.members([type] + change.fields + AuditPosition.fields(partial: entries))
                .adminEncoded
                + "\n"
        }
        do {
            try JournalReader(view).visit(after: start.revision) { (gap: ClosedRange<Int64>) in
                addPending()
                let line: JSONValue = [
                    "type": "gap", "time": utcTime(ClientTraffic.unixMilliseconds),
                    "revision": Int(gap.upperBound),
                    "firstRevision": Int(gap.lowerBound),
                ]
                lines += line.adminEncoded + "\n"
            } _: { (entry: JournalEntry) in
                if entry.revision - 1 > visited.revision {
                    visited = AuditPosition(revision: entry.revision - 1)
                }
                defer { visited.furtherEntries += 1 }
                if visited.revision == start.revision, visited.furtherEntries < start.furtherEntries {
                    return
                }
                guard let change = RecordedChange(entry, cell: cell, maxNameBytes: Self.maxKeyBytes) else {
                    return
                }
                addPending(partial: pending?.revision == change.revision ? visited.furtherEntries : 0)
                if lines.utf8.count >= Self.batchBytes {
                    try writeBatch(exchange(&lines, with: ""), through: visited, until: deadline)
                }
                pending = change
            }
            addPending()
            try writeBatch(lines, through: AuditPosition(revision: current), until: deadline)
        } catch is OutOfTime {}
    }

    private func writeBatch(
        _ lines: String, through position: AuditPosition, until deadline: ContinuousClock.Instant
    )
        throws
    {
        guard !lines.isEmpty else { return state.withLock { $0.position = position } }
        state.withLock { $0.isBatchQueued = true }
        output.addBatch(Array(lines.utf8)) { [self] (failure: FileFailure?) in
            state.withLock { (state: inout State) in
                (state.isBatchQueued, state.failure) = (false, failure)
                if failure == nil { state.position = position }
            }
        }
        guard try waitForBatch(until: deadline), .now < deadline else { throw OutOfTime() }
    }

    /// Returns false if a batch is still queued at the deadline. Throws if the last batch could not be written.
    private func waitForBatch(until deadline: ContinuousClock.Instant) throws -> Bool {
        if state.withLock({ $0.isBatchQueued }) { output.flush(until: deadline) }
        let (isQueued, failure): (Bool, FileFailure?) = state.withLock {
            ($0.isBatchQueued, $0.failure.take())
        }
        if let failure {
            throw Failure(description: "cannot write to the audit log \(output.name): \(failure.reason)")
        }
        return !isQueued
    }

    private func append(type: String, _ details: JSONValue, isDurable: Bool = false) {
        let time: String = utcTime(ClientTraffic.unixMilliseconds)
        // The revision is read when the line is written, because a batch of changes may be queued before it.
        output.add(bytes: details.adminEncoded.utf8.count + 80, isDurable: isDurable) { [self] in
            let position: AuditPosition? = state.withLock { $0.position }
            let head: JSONValue = [
                "type": type, "time": time, "revision": position.map { Int($0.revision) },
            ]
            let partial: [JSONValue.Member] = AuditPosition.fields(partial: position?.furtherEntries ?? 0)
            return Array((JSONValue.members(head.fields + partial + details.fields).adminEncoded + "\n").utf8)
        }
    }

    /// The end of a regular file, or nil for anything else.
    private static func tail(of path: String) throws(Failure) -> [UInt8]? {
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { return nil }
        do throws(FileFailure) {
            return try LocalFile.read(path, offset: max(0, status.st_size - tailBytes))
        } catch {
            throw Failure(description: "cannot read the audit log \(path): \(error.reason)")
        }
    }
}

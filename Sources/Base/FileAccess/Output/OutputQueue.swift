import Glibc

/// A bounded queue in front of a log file or a standard stream, so that a blocked output never stalls its callers.
///
/// A thread of its own writes the lines in order. A line that does not fit the queue, or whose write fails, is dropped
/// and counted. The queue reports the count when the output takes lines again.
///
/// While the output keeps up, `add` waits for its line. The line is then in the log before its effects are visible, and
/// it survives a crash that follows. `waitPerSecond` bounds what a slow output can cost the callers.
package final class OutputQueue: @unchecked Sendable {
    package static let capacityBytes: Int = 1 << 20
    private static let waitPerSecond: Duration = .milliseconds(20)
    /// Held while an entry is appended to its queues, and never during a wait for an output.
    private static let ordering = ConditionLock()

    private struct Entry {
        let bytes: Int
        let text: @Sendable () -> [UInt8]
        var isDurable: Bool = false
        /// An entry with a completion does not count as dropped, because its sender repeats it.
        var completion: (@Sendable (FileFailure?) -> Void)?
    }

    /// `stdout`, `stderr` or a path.
    package let name: String

    /// Guards all variables below. Nobody holds it during I/O or a callback.
    private let lock = ConditionLock()
    private var entries: [Entry] = []
    /// Of the entries that have not finished, including those that the thread has taken.
    private var queuedBytes: Int = 0
    private var addedEntries: Int = 0
    private var finishedEntries: Int = 0
    private var dropped: Int = 0
    private var reportedDrops: Int = 0
    private var needsReopening: Bool = false
    private var onResume: (@Sendable (Int) -> Void)?
    /// Set when a caller has waited in vain, until the queue is empty.
    private var isBehind: Bool = false
    private var waiting: (since: ContinuousClock.Instant, spent: Duration) = (.now, .zero)
    private var thread: pthread_t?

    /// The queue and its thread last until the process exits.
    init(_ writer: LineWriter) {
        name = writer.name
        BackgroundThread.start { [self] in run(writer) }
        Self.register(self)
    }

    /// All lines that were dropped since the start.
    package var droppedLines: Int { lock.withLock { dropped } }

    /// Adds a line to several outputs. Lines from concurrent callers have the same order in all of them.
    ///
    /// - Parameter isUrgent: the line may use as much again as `capacityBytes`, so that a flood cannot displace a
    ///   fatal error.
    package static func add(_ line: [UInt8], to queues: [OutputQueue], isUrgent: Bool = false) {
        add(Entry(bytes: line.count, text: { line }), to: queues, limit: capacityBytes * (isUrgent ? 2 : 1))
    }

    package func add(_ line: [UInt8], isUrgent: Bool = false) {
        Self.add(line, to: [self], isUrgent: isUrgent)
    }

    /// Adds a line of about that size, which is made when all earlier entries have finished.
    ///
    /// - Parameter isDurable: the file is fsynced after the line.
    package func add(bytes: Int, isDurable: Bool = false, line: @escaping @Sendable () -> [UInt8]) {
        Self.add(Entry(bytes: bytes, text: line, isDurable: isDurable), to: [self], limit: Self.capacityBytes)
    }

    /// Adds lines even if the queue is full. The caller must not add another batch before `completion` has run.
    package func addBatch(_ lines: [UInt8], completion: @escaping @Sendable (FileFailure?) -> Void) {
        lock.withLock { append(Entry(bytes: lines.count, text: { lines }, completion: completion)) }
    }

    /// Has a file continue under its path before the next line, for tools that rotate logs by renaming them.
    package func reopen() {
        lock.withLock {
            needsReopening = true
            lock.wakeAll()
        }
    }

    /// Calls `body` with the number of dropped lines whenever the output takes lines again.
    package func whenResumed(_ body: @escaping @Sendable (Int) -> Void) { lock.withLock { onResume = body } }

    /// Waits for the entries that have been added so far. Returns false if the deadline comes first.
    @discardableResult
    package func flush(until deadline: ContinuousClock.Instant) -> Bool {
        lock.withLock {
            let last: Int = addedEntries
            return lock.wait(until: deadline) { finishedEntries >= last }
        }
    }

    private static func add(_ entry: Entry, to queues: [OutputQueue], limit: Int) {
        let accepting: [OutputQueue] = ordering.withLock { queues.filter { $0.offer(entry, limit: limit) } }
        for queue: OutputQueue in accepting { queue.lock.withLock { queue.waitBriefly() } }
    }

    /// Returns false if the entry does not fit and is dropped.
    private func offer(_ entry: Entry, limit: Int) -> Bool {
        lock.withLock {
            guard queuedBytes == 0 || queuedBytes + entry.bytes <= limit else {
                dropped += 1
                return false
            }
            append(entry)
            return true
        }
    }

    private func append(_ entry: Entry) {
        entries.append(entry)
        queuedBytes += entry.bytes
        addedEntries += 1
        lock.wakeAll()
    }

    private func waitBriefly() {
        guard !isBehind, thread != pthread_self() else { return }
        let (start, last): (ContinuousClock.Instant, Int) = (.now, addedEntries)
        if start - waiting.since >= .seconds(1) { waiting = (start, .zero) }
        isBehind = !lock.wait(until: start + (Self.waitPerSecond - waiting.spent)) { finishedEntries >= last }
        waiting.spent += .now - start
    }

    // MARK: The queue's thread

    private func run(_ writer: LineWriter) {
        var writer: LineWriter = writer
        var (isFailing, cannotReopen): (Bool, Bool) = (false, false)
        lock.withLock { thread = pthread_self() }
        while true {
            let (taken, reopens): ([Entry], Bool) = lock.withLock {
                lock.wait(until: nil) { !entries.isEmpty || needsReopening }
                return (exchange(&entries, with: []), exchange(&needsReopening, with: false))
            }
            // Each failure is reported once, because the report is a line that may fail in the same way.
            if reopens {
                do {
                    try writer.reopen()
                    cannotReopen = false
                } catch {
                    if !cannotReopen { Self.report("cannot reopen the log file \(name): \(error.reason)") }
                    cannotReopen = true
                }
            }
            for entry: Entry in taken {
                var failure: FileFailure?
                do {
                    try writer.write(entry.text())
                    if entry.isDurable { try writer.synchronize() }
                } catch { failure = error }
                if let failure, !isFailing { Self.report("cannot write to \(name): \(failure.reason)") }
                isFailing = failure != nil
                finish(entry, failure)
            }
        }
    }

    private func finish(_ entry: Entry, _ failure: FileFailure?) {
        entry.completion?(failure)
        let (unreported, callback): (Int, (@Sendable (Int) -> Void)?) = lock.withLock {
            queuedBytes -= entry.bytes
            if failure != nil, entry.completion == nil { dropped += 1 }
            // The report needs room in the queue too.
            guard failure == nil, queuedBytes <= Self.capacityBytes / 2 else { return (0, nil) }
            return (dropped - exchange(&reportedDrops, with: dropped), onResume)
        }
        if unreported > 0 {
            callback?(unreported)
            Self.report("dropped \(unreported) lines while \(name) was blocked or could not be written")
        }
        lock.withLock {
            finishedEntries += 1
            if finishedEntries == addedEntries { isBehind = false }
            lock.wakeAll()
        }
    }
}

import Coordination
import Endpoints
import Glibc
import Synchronization

/// The file of `--audit-log`: one JSON object per line, for each change, administrative request and denied request.
///
/// Every line has the revision up to which changes have been written, so a restart continues after the last line.
package final class AuditFile: Sendable {
    package struct Failure: Error, CustomStringConvertible {
        package let description: String
    }

    private struct State {
        var descriptor: Int32
        /// Nil until it is known where the changes start.
        var revision: Int64?
    }

    /// More than the longest line, which has a key of 1 KiB in escapes.
    private static let tailBytes: Int = 64 << 10
    private static let maxKeyBytes: Int = 1024

    private let path: String
    private let state: Mutex<State>

    package init(path: String) throws(Failure) {
        self.path = path
        let descriptor: Int32 = try Self.open(path)
        state = Mutex(State(descriptor: descriptor, revision: Self.lastRevision(in: descriptor)))
    }

    /// Continues under the path, for tools that rotate logs by renaming them.
    package func reopen() throws {
        let descriptor: Int32 = try Self.open(path)
        state.withLock { _ = close(exchange(&$0.descriptor, with: descriptor)) }
        try append(type: "start", [:])
    }

    /// - Parameter isDenial: false for administrative requests and logins.
    package func write(_ entry: AuditLog.Entry, isDenial: Bool) throws {
        let event: AuditEvent = entry.event
        let outcome: String = isDenial ? "denied" : entry.failure == nil ? "succeeded" : "failed"
        try append(
            type: "request",
            [
                "api": event.api, "action": event.action, "outcome": outcome, "error": entry.failure,
                "principal": event.caller == AuditEvent.anonymous ? nil : event.caller,
                "address": event.address,
                "omitted": entry.omitted > 0 ? entry.omitted : nil,
            ])
    }

    /// Starts the changes at the view's revision, unless the file already tells an earlier one. The view must be current.
    package func begin(in view: any OrderedReader) throws {
        let current: Int64 = try LedgerReader(view).revision()
        state.withLock { $0.revision = min($0.revision ?? current, current) }
        try append(type: "start", [:])
    }

    /// Writes the changes that the file does not have yet. Only one thread may call it. After a failure, call it again.
    package func writeChanges(from view: any OrderedReader) throws {
        let current: Int64 = try LedgerReader(view).revision()
        guard let start: Int64 = state.withLock({ $0.revision }), start < current else { return }
        let cell: [UInt8] = try DataAPI.chubby.root(in: view).dropLast()
        var lines: String = ""
        try JournalReader(view).visit(after: start) { (gap: ClosedRange<Int64>) in
            let line: AdminJSON = [
                "type": "gap", "time": utcTime(ClientTraffic.unixMilliseconds),
                "revision": Int(gap.upperBound),
                "firstRevision": Int(gap.lowerBound),
            ]
            lines += line.encoded + "\n"
        } _: { (entry: JournalEntry) in
            if lines.utf8.count >= 256 << 10 {
                try append(exchange(&lines, with: ""), through: max(start, entry.revision - 1))
            }
            guard
                let change: RecordedChange = RecordedChange(entry, cell: cell, maxNameBytes: Self.maxKeyBytes)
            else { return }
            lines +=
                AdminJSON.object([AdminJSON.Field(name: "type", value: .text("change"))] + change.fields)
                .encoded + "\n"
        }
        try append(lines, through: current)
    }

    private func append(type: String, _ details: AdminJSON) throws {
        try state.withLock { (state: inout State) in
            let head: AdminJSON = [
                "type": type, "time": utcTime(ClientTraffic.unixMilliseconds),
                "revision": state.revision.map { Int($0) },
            ]
            try write(AdminJSON.object(head.fields + details.fields).encoded + "\n", to: state.descriptor)
        }
    }

    private func append(_ lines: String, through revision: Int64) throws {
        try state.withLock { (state: inout State) in
            try write(lines, to: state.descriptor)
            state.revision = revision
        }
    }

    private func write(_ text: String, to descriptor: Int32) throws(Failure) {
        var rest: ArraySlice<UInt8> = Array(text.utf8)[...]
        while !rest.isEmpty {
            let count: Int = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else {
                let failure: Failure = Self.failure("write to", path)
                // A full disk must not leave half a line in front of the next one.
                _ = ftruncate(descriptor, lseek(descriptor, 0, SEEK_END) - (text.utf8.count - rest.count))
                throw failure
            }
            rest = rest.dropFirst(count)
        }
    }

    private static func open(_ path: String) throws(Failure) -> Int32 {
        let descriptor: Int32 = Glibc.open(path, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw failure("open", path) }
        return descriptor
    }

    /// Also ends a line that a crash has cut short.
    private static func lastRevision(in descriptor: Int32) -> Int64? {
        let size: Int = lseek(descriptor, 0, SEEK_END)
        var tail: [UInt8] = [UInt8](repeating: 0, count: min(max(size, 0), tailBytes))
        guard !tail.isEmpty,
            pread(descriptor, &tail, min(size, tailBytes), size - min(size, tailBytes)) == tail.count
        else { return nil }
        if tail.last != UInt8(ascii: "\n") { _ = Glibc.write(descriptor, "\n", 1) }
        return tail.split(separator: UInt8(ascii: "\n")).reversed().lazy
            .compactMap { AdminJSON(decoding: Array($0))?["revision"].integer }.first { $0 > 0 }.map {
                Int64($0)
            }
    }

    private static func failure(_ verb: String, _ path: String) -> Failure {
        Failure(description: "cannot \(verb) the audit log \(path): \(String(cString: strerror(errno)))")
    }
}

import Automata
import Glibc
import NIOCore
import NIOPosix
import TextForms

/// What one process does and hears, written down while it runs. `synod lab view` makes a diagram of the journals of all.
///
/// Each event is an object of JSON on a line of its own; docs/guides/lab.md names its members. Lines leave for the disk ten times a second,
/// on another thread: who is killed loses the last of them.
///
/// Lives on the host's event loop.
final class Journal {
    struct Sending {
        /// By which whoever receives it names it as well.
        let message: String
        let receivers: [String]
        let label: String
    }

    private static let interval = TimeAmount.milliseconds(100)
    /// Of lines for which the disk is too slow. What comes beyond it is missing.
    private static let waitingLimit = 8 << 20
    private static let labelLimit = 60

    let host: SocketHost
    private let file: JournalFile
    private var lines: [UInt8] = []
    private var missing = 0
    private var bytesUnderWay = 0
    private var written: EventLoopFuture<Void>
    private var isDue = false

    /// Nil where the settings want none. Throws `HostError.unusableFile`.
    init?(of host: SocketHost) throws {
        guard let path = host.settings.journal else { return nil }
        self.host = host
        file = try JournalFile(path)
        written = host.loop.makeSucceededVoidFuture()
    }

    /// - Parameters:
    ///   - received: a message, by the name that its sender has given it.
    ///   - cut: the snapshot for which the process has recorded its state here.
    ///   - completed: the snapshot that is complete.
    func note(
        _ event: String, isStep: Bool = false, sent: Sending? = nil, received: String? = nil,
        cut: String? = nil, completed: String? = nil
    ) {
        guard lines.count + bytesUnderWay < Self.waitingLimit else {
            missing += 1
            return
        }
        if missing > 0 {
            let count = missing
            missing = 0
            note("\(count) events of \(me) are missing here: its disk was too slow")
        }
        var now = timespec()
        clock_gettime(CLOCK_REALTIME, &now)
        var members = [
            ("run", JSONText.string(host.settings.cluster)), ("name", JSONText.string(me)),
            ("process", JSONText.string("\(host.me)")),
            ("at", "\(now.tv_sec * 1_000_000 + now.tv_nsec / 1000)"),
            ("kind", JSONText.string(isStep ? "step" : "milestone")), ("event", JSONText.string(event)),
        ]
        if let sent {
            members += [
                ("sent", JSONText.string(sent.message)),
                ("to", JSONText.array(sent.receivers.map { JSONText.string($0) })),
                ("label", JSONText.string(sent.label)),
            ]
        }
        for (name, value) in [("received", received), ("cut", cut), ("completed", completed)] {
            if let value { members.append((name, JSONText.string(value))) }
        }
        lines += Array((JSONText.object(members) + "\n").utf8)
        guard !isDue else { return }
        isDue = true
        host.loop.assumeIsolated().scheduleTask(in: Self.interval) { [self] in
            isDue = false
            flush()
        }
    }

    /// Fulfilled when everything is written.
    @discardableResult
    func flush() -> EventLoopFuture<Void> {
        guard !lines.isEmpty else { return written }
        let (bytes, loop, file) = (lines, host.loop, file)
        lines = []
        bytesUnderWay += bytes.count
        written = written.flatMap {
            NIOThreadPool.singleton.runIfActive(eventLoop: loop) { try file.append(bytes) }
        }
        written.assumeIsolated().whenComplete { [self] result in
            bytesUnderWay -= bytes.count
            guard case .failure(let error) = result else { return }
            host.settings.notice("cannot write the journal, so events will be missing from it: \(error)")
            written = loop.makeSucceededVoidFuture()
        }
        return written
    }

    // MARK: Words

    var me: String { name(of: host.me) }
    func name(of process: ProcessID) -> String { host.name(of: process) ?? "\(process)" }

    /// A payload as people read it, and not more of it than they want to.
    static func label(_ payload: Payload) -> String {
        var start = payload[0..<min(labelLimit, payload.count)].bytes
        if start.count < payload.count {
            // Not half a character.
            while let last = start.last, last & 0xC0 == 0x80 { start.removeLast() }
            if let last = start.last, last >= 0x80 { start.removeLast() }
        }
        guard let text = String(validating: start, as: UTF8.self),
            !text.utf8.contains(where: { $0 < 0x20 && $0 != 0x0A })
        else { return "\(payload.count) bytes" }
        return text.replacing("\n", with: " ") + (start.count < payload.count ? "…" : "")
    }
}

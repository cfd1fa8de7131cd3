import CommandSupport
import ConsulDialect
import FileAccess
import FoundationEssentials

/// A client agent's log. It has few lines and opens its file for each, so a rotation needs no signal.
struct AgentLog: Sendable {
    struct Settings: Sendable {
        var file: String?
        /// One of the values of `--log-level`.
        var level: String = "info"
        var isJSON: Bool = false
    }

    let streams = LogStreams()
    let info: @Sendable (String) -> Void
    let warn: @Sendable (String) -> Void

    init(_ settings: Settings) throws(UsageError) {
        let file: OutputQueue? = try Self.open(settings.file)
        let (logsInfo, logsWarnings): (Bool, Bool) = (
            !["warn", "error"].contains(settings.level), settings.level != "error"
        )
        info = { [streams] (text: String) in
            streams.send(.info) { Self.line(text, level: "info", isJSON: $0) }
            if logsInfo { Self.write(Self.line(text, level: "info", isJSON: settings.isJSON), to: file) }
        }
        warn = { [streams] (text: String) in
            streams.send(.warning) { Self.line(text, level: "warn", isJSON: $0) }
            if logsWarnings { Self.write(Self.line(text, level: "warn", isJSON: settings.isJSON), to: file) }
        }
    }

    private static func open(_ path: String?) throws(UsageError) -> OutputQueue? {
        guard let path else { return nil }
        do { return try OutputQueue.open(path, mode: 0o644) } catch {
            throw UsageError(message: "log_file: cannot write to \(path): \(error.reason)")
        }
    }

    private static func line(_ text: String, level: String, isJSON: Bool) -> [UInt8] {
        let time: String = Date().formatted(.iso8601)
        let record: JSONValue = .object(["level": .text(level), "ts": .text(time), "msg": .text(text)])
        let json: String? = isJSON ? String(decoding: record.encoded(), as: UTF8.self) : nil
        // A message may quote the ID that a client has given to a service.
        let message: String = text.unicodeScalars.map {
            $0.value < 0x20 ? $0.escaped(asASCII: true) : String($0)
        }.joined()
        return Array(((json ?? "\(time) \(level) \(message)") + "\n").utf8)
    }

    private static func write(_ line: [UInt8], to file: OutputQueue?) {
        guard let file, file !== OutputQueue.standardError else { return OutputQueue.standardError.add(line) }
        file.reopen()
        OutputQueue.add(line, to: [.standardError, file])
    }
}

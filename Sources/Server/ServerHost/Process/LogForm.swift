import Glibc
import Runtime
import TextForms

/// How a line of the log looks.
enum LogForm: String, Sendable {
    /// What etcd writes: an object a line, with `level`, `ts`, `caller`, `msg` and the values by their names.
    case json
    /// For people: time, level and the sentence, in which all values stand.
    case console

    func line(_ record: LogRecord, at time: timespec) -> String {
        switch self {
        case .console: return "\(Self.text(of: time)) \(record.level.flag) \(record.message)"
        case .json:
            var line = #"{"level":"\#(record.level.flag)","ts":"\#(Self.text(of: time))","caller":"#
            line += JSONText.string(record.caller) + #","msg":"# + JSONText.string(record.message)
            for field in record.fields {
                line += ",\(JSONText.string(field.name)):"
                switch field.value {
                case .text(let text): line += JSONText.string(text)
                case .number(let number): line += String(number)
                case .flag(let flag): line += flag ? "true" : "false"
                case .texts(let texts):
                    line += "[\(texts.map { JSONText.string($0) }.joined(separator: ","))]"
                }
            }
            return line + "}"
        }
    }

    /// `2026-01-31T23:59:59.123456Z`.
    private static func text(of time: timespec) -> String {
        UTCTime(unixSeconds: time.tv_sec).rfc3339(fraction: time.tv_nsec / 1_000, digits: 6)
    }
}

extension ServerOptions.LogLevel {
    /// As `--log-level` has it.
    var flag: String {
        switch self {
        case .debug: "debug"
        case .info: "info"
        case .warning: "warn"
        case .error: "error"
        case .fatal: "fatal"
        }
    }

    init?(flag: String) {
        switch flag {
        case "debug": self = .debug
        case "info": self = .info
        case "warn", "warning": self = .warning
        case "error": self = .error
        case "panic", "fatal": self = .fatal
        default: return nil
        }
    }
}

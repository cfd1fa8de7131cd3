import CommandSupport
import Glibc

/// `consul monitor`.
enum MonitorVerb {
    static let verb = ConsulVerb(
        name: "monitor", abstract: "Stream the agent's log until you interrupt the command.",
        details: "A server streams only the lines that its own log level includes.",
        flags: [
            .option(
                "log-level", .text, "Lowest level to print: trace, debug, info, warn or error. Default: info."
            ),
            .option("log-json", .bool, "Print each line as a JSON object."),
        ]
    ) { line, caller in
        try line.refuse(beyond: 0, "0")
        // The command ends with the reader of its output, as in `consul monitor | head`.
        signal(SIGPIPE, SIG_DFL)
        for number in [SIGINT, SIGTERM] { signal(number) { _ in _exit(0) } }
        let level: String = ConsulCaller.escaped(line.text("log-level") ?? "info", keeping: "")
        try caller.stream(
            "agent/monitor?loglevel=\(level)\(line.isTrue("log-json") ? "&logjson" : "")",
            doing: "Error streaming the log"
        ) {
            writeAll($0, to: 1)
        }
        throw UsageError(message: "The agent has ended the log stream")
    }
}

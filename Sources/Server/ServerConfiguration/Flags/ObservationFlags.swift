import CommandSupport

/// What an operator sees.
let observationFlags: [ServerFlag] = [
    ServerFlag(
        name: "log-level", section: .observation,
        kind: .choice(["debug", "info", "warn", "error", "panic", "fatal"]), standard: "info",
        help: "Minimum level of messages in the server log: debug, info, warn, error, panic or fatal."),
    ServerFlag(
        name: "log-outputs", section: .observation, kind: .text, standard: "default",
        help: """
            Destinations of the server log, separated by commas: stderr, stdout or file paths. The value \
            default means stderr. Files are created if necessary and appended to.
            """,
        aliases: ["log-output"]),
    ServerFlag(
        name: "logger", section: .observation, kind: .choice(["zap", "capnslog"]), standard: "zap",
        help: "Logging library that etcd uses: zap or capnslog.",
        standing: .accepted(because: "Synod has its own logger; use --log-format to choose the format")),
    ServerFlag(
        name: "log-format", section: .observation, kind: .choice(["json", "console"]), standard: "console",
        help: """
            Format of the server log: console for plain text, or json for one object per line with etcd's \
            fields. Under the name etcd, the default is json.
            """),
    ServerFlag(
        name: "enable-log-rotation", section: .observation, kind: .bool, standard: "false",
        help: "Rotate the server log file.",
        standing: .accepted(
            because: "Synod does not rotate log files; use logrotate with copytruncate")),
    ServerFlag(
        name: "log-rotation-config-json", section: .observation, kind: .text, standard: "",
        help: "Log rotation settings, as JSON.",
        standing: .accepted(
            because: "Synod does not rotate log files; use logrotate with copytruncate")),
    ServerFlag(
        name: "log-package-levels", section: .observation, kind: .text, standard: "",
        help: "Log levels of individual etcd packages.",
        standing: .accepted(because: "--log-level applies to the whole server")),
    ServerFlag(
        name: "debug", section: .observation, kind: .bool, standard: "false",
        help: "Log at the debug level, regardless of --log-level."),
]

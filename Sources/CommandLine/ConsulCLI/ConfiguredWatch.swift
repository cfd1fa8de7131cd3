import CommandSupport
import ConsulDialect
import NIOPosix

/// An entry of `watches` in an agent's configuration. It runs as `consul watch` would against that agent.
package struct ConfiguredWatch: Sendable {
    /// Each watch has a thread and a connection.
    package static let maxCount: Int = 128

    private static let options: Set<String> = [
        "type", "key", "prefix", "service", "tag", "passingonly", "state", "name", "token", "datacenter",
        "stale",
    ]

    private var options: [(flag: String, value: String)] = []
    private var command: [String] = []

    package init(_ block: JSONValue) throws(UsageError) {
        guard ["", "script"].contains(block.string("handler_type")) else {
            throw UsageError(
                message: "watches: only script handlers are supported; use args with curl for an HTTP handler"
            )
        }
        for field: JSONValue.Member in block.fields where field.name != "handler_type" {
            let values: [String] =
                if case .list(let elements) = field.value { elements.map(\.word) } else {
                    [block.string(field.name)]
                }
            if field.name == "args" || field.name == "handler" {
                command = values
                options.append(("shell", "\(field.name == "handler")"))
            } else if Self.options.contains(field.name) {
                options += values.map { (field.name, $0) }
            } else {
                throw UsageError(
                    message: "watches: \(Secrets.keyName(field.name)) is not a supported parameter")
            }
        }
        guard command.first?.isEmpty == false else {
            throw UsageError(message: "watches: a watch needs args or handler")
        }
        do { _ = try WatchVerb.question(VerbLine(given: options, words: command)) } catch {
            throw UsageError(message: "watches: \(error.message)")
        }
    }

    /// Runs the watch on a new thread until the process exits.
    package func start(
        against address: String, header: (String, String), warn: @escaping @Sendable (String) -> Void
    ) {
        let thread = NIOThreadPool(numberOfThreads: 1)
        thread.start()
        thread.submit { _ in
            let line = VerbLine(given: options + [("http-addr", address)], words: command)
            func report(_ reason: String) { warn("the \(line.text("type") ?? "") watch failed: \(reason)") }
            do {
                var caller = try ConsulCaller(line, environment: [:])
                caller.headers.append(header)
                try WatchVerb.follow(line, from: nil, caller, warn: report) { result in
                    do throws(UsageError) {
                        if let failure: String = try WatchVerb.run(line, result, closesDescriptors: true) {
                            report(failure)
                        }
                    } catch { report(error.message) }
                }
            } catch { report("\(error)") }
        }
    }
}

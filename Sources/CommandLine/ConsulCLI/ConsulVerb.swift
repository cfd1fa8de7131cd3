import CommandSupport
import Glibc

/// One thing that `consul` does as a client.
package struct ConsulVerb: Sendable {
    /// `kv put`
    package let name: String
    /// What stands behind the flags.
    var form = ""
    package let abstract: String
    /// Further paragraphs for the command's own help.
    var details: String = ""
    package var flags: [ServerFlag] = []
    private var isLocal: Bool = false
    private var apiFlags: [ServerFlag] { isLocal ? [] : ConsulCaller.flags }
    package let body: @Sendable (_ line: VerbLine, _ caller: ConsulCaller) throws -> Void

    package init(
        name: String, form: String = "", abstract: String, details: String = "", flags: [ServerFlag] = [],
        body: @escaping @Sendable (_ line: VerbLine, _ caller: ConsulCaller) throws -> Void
    ) {
        self.name = name
        self.form = form
        self.abstract = abstract
        self.details = details
        self.flags = flags
        self.body = body
    }

    /// A command that takes no arguments and contacts no agent, so the settings for the HTTP API do not apply.
    init(
        local name: String, abstract: String, flags: [ServerFlag],
        body: @escaping @Sendable (VerbLine) throws -> Void
    ) {
        self.init(name: name, abstract: abstract, flags: flags) { line, _ in
            try line.refuse(beyond: 0, "0")
            try body(line)
        }
        isLocal = true
    }

    package static let all: [ConsulVerb] = [
        KeyVerbs.all, CatalogVerbs.all, RegistrationVerbs.all, AccessVerbs.all, TemplatedPolicyVerbs.all,
        LoginVerbs.all, ServerVerbs.all, SnapshotVerbs.all, SetupVerbs.all,
        [WatchVerb.verb, LockVerb.verb, CopyVerb.verb, MonitorVerb.verb, KeyringVerb.verb],
    ].flatMap { (verbs: [ConsulVerb]) in verbs }

    /// Returns the exit code, and nil where no verb has such a name.
    package static func run(_ arguments: [String]) -> Int32? {
        let name = arguments.prefix { !$0.hasPrefix("-") }
        let found = all.filter { verb in
            let words = verb.name.split(separator: " ").map(String.init)
            return name.starts(with: words)
        }.max { $0.name.count < $1.name.count }
        if let found {
            return found.run(Array(arguments.dropFirst(found.name.split(separator: " ").count)))
        }
        // The beginning of some: what they are is said.
        let start = name.joined(separator: " ")
        let others = all.filter { !name.isEmpty && $0.name.hasPrefix(start + " ") }
        guard !others.isEmpty else { return nil }
        let asksForHelp: Bool = arguments.dropFirst(name.count).contains(where: ConsulHelp.flags.contains)
        writeAll(ConsulHelp.group(start), to: asksForHelp ? 1 : 2)
        return asksForHelp ? 0 : 1
    }

    private func run(_ arguments: [String]) -> Int32 {
        signal(SIGPIPE, SIG_IGN)
        if let first = arguments.first, ConsulHelp.flags.contains(first) {
            print(usage)
            return 0
        }
        do {
            let line: VerbLine
            do {
                let parsed = try GoSyntax.parseAll(arguments, flags: flags + apiFlags)
                line = VerbLine(given: parsed.given, words: parsed.rest)
            } catch { throw UsageError(message: "\(error.message)\n\n\(usage)") }
            try body(line, try ConsulCaller(line, environment: isLocal ? [:] : ProcessInput.environment))
            return 0
        } catch let error as UsageError {
            if !error.message.isEmpty { writeAll("\(error.message)\n", to: 2) }
            return error.exitCode
        } catch {
            writeAll("\(error)\n", to: 2)
            return 1
        }
    }

    private var usage: String {
        ConsulHelp.page(
            usage: form.isEmpty ? "\(name) [options]" : "\(name) [options] \(form)",
            text: details.isEmpty ? abstract : "\(abstract)\n\n\(details)",
            sections: [("Command Options", flags), ("HTTP API Options", apiFlags)])
    }
}

import CommandSupport

/// What the operator asked for, gathered from the command line, the environment and a configuration file.
///
/// The order is etcd's: a configuration file overrides everything else; a flag given both on the command
/// line and in the environment is an error, because one of the two is not what the operator thinks.
/// Unlike etcd, the server does not start if the file would override any setting with another value.
package struct FlagValues: FlagSource, Equatable, Sendable {
    /// By the flag's own name; only what was given.
    package private(set) var given: [String: String] = [:]
    /// Sentences for the log.
    package private(set) var notices: [String] = []
    /// The flags whose values were translated from another product's configuration, such as a zoo.cfg.
    package private(set) var translated: Set<String> = []
    /// What holds where nothing is given, by the flag's own name.
    private let standards: [String: String]

    /// - Parameters:
    ///   - prefix: `SYNOD` or, when run as etcd, `ETCD`.
    ///   - beneath: what holds where neither line nor environment says otherwise, by the flag's own name.
    ///   - read: reads a file, or throws a sentence that says why it cannot. With nil, `--config-file` is left to the caller.
    package init(
        arguments: [String], environment: [String: String], prefix: String, flags: [ServerFlag] = serverFlags,
        beneath: [String: String] = [:], read: ((String) throws(UsageError) -> String)?
    ) throws(UsageError) {
        // A command that takes a few of the flags has the standards of the others.
        standards = Dictionary((serverFlags + flags).map { ($0.name, $0.standard) }) { $1 }
        let line = try GoSyntax.parse(arguments, flags: flags)
        if let stray = line.rest.first {
            // A space after the equals sign separates a secret from its flag.
            let previous = arguments.dropLast(line.rest.count).last ?? ""
            throw UsageError(message: "'\(Secrets.display(stray, of: previous + stray))' is not a valid flag")
        }
        let environmentValues = try Self.values(
            in: environment, prefix: prefix, flags: flags, notices: &notices)
        for flag in flags
        where line.values[flag.name] != nil && environmentValues[flag.name]?.isEmpty == false {
            throw UsageError(
                message:
                    "conflicting environment variable \"\(prefix)_\(ServerFlag.environmentSuffix(flag.name))\" is shadowed by "
                    + "corresponding command-line flag (either unset environment variable or disable flag)")
        }
        given = line.values.merging(environmentValues) { onLine, _ in onLine }.merging(beneath) { own, _ in
            own
        }
        translated = Set(beneath.keys).subtracting(line.values.keys).subtracting(environmentValues.keys)
        if let read, let path = given["config-file"], !path.isEmpty {
            let file = try ConfigurationFile(text: try read(path), path: path, flags: flags)
            for flag in flags where flag.name != "config-file" {
                guard let value = given[flag.name],
                    !flag.isEquivalent(value, file.values[flag.name] ?? flag.standard)
                else { continue }
                let source =
                    line.values[flag.name] == nil && environmentValues[flag.name] != nil
                    ? "\(prefix)_\(ServerFlag.environmentSuffix(flag.name))" : "--\(flag.name)"
                throw UsageError(
                    message:
                        "\(source) would be ignored, because all settings come from the configuration file; "
                        + "set \(flag.name) in \(path) and nowhere else")
            }
            given = file.values
            notices += file.notices
        }
        try judge(flags)
        // Only a server reads a configuration file. The other commands open no port.
        if prefix != Personality.etcd.environmentPrefix, read != nil {
            try checkEtcdVariables(in: environment, prefix: prefix, flags: flags)
        }
    }

    package subscript(_ name: String) -> String {
        guard let standard = standards[name] else {
            preconditionFailure("\(name) is not in the table of flags")
        }
        return given[name] ?? standard
    }

    /// Returns the default if the flag is not given.
    package func text(_ name: String) -> String? { self[name] }

    /// Returns nil if the flag is not given, for a flag whose default depends on other settings.
    package func givenBool(_ name: String) -> Bool? { isGiven(name) ? bool(name) : nil }

    /// Adds what holds where nothing is given.
    package mutating func supply(_ beneath: [String: String]) { given.merge(beneath) { own, _ in own } }

    package mutating func withdraw(_ flags: [ServerFlag]) { for flag in flags { given[flag.name] = nil } }

    package func isGiven(_ name: String) -> Bool { given[name] != nil }

    private static func values(
        in environment: [String: String], prefix: String, flags: [ServerFlag], notices: inout [String]
    ) throws(UsageError) -> [String: String] {
        var values: [String: String] = [:]
        for (variable, value) in environment.sorted(by: { $0.key < $1.key })
        where variable.hasPrefix(prefix + "_") {
            let suffix = String(variable.dropFirst(prefix.count + 1))
            guard
                let flag = flags.first(where: { flag in
                    flag.names.contains { ServerFlag.environmentSuffix($0) == suffix }
                })
            else {
                let names = flags.filter(\.isSecuritySetting).flatMap(\.names).map(
                    ServerFlag.environmentSuffix)
                if !value.isEmpty, let meant = names.first(where: { Typo.isTypo(suffix, of: $0) }) {
                    throw UsageError(
                        message:
                            "unrecognized environment variable \(variable) resembles the security setting "
                            + "\(prefix)_\(meant); correct or unset it", exitCode: 2)
                }
                // The value is left out, because it may be a secret.
                notices.append("unrecognized environment variable \(variable)")
                continue
            }
            // Where an empty flag means nothing, an empty variable is an unset one; to etcd's scripts it always is.
            guard !value.isEmpty || flag.emptyMeansNone && prefix != Personality.etcd.environmentPrefix else {
                continue
            }
            let value = flag.spelled(value)
            if let complaint = flag.complaint(about: value) {
                throw UsageError(
                    message: "invalid value \"\(value)\" for \(variable): \(complaint)", exitCode: 2)
            }
            values[flag.name] = value
        }
        return values
    }

    /// Refuses etcd's security variables, which this command does not read. One that is evidently meant for an etcd on the
    /// same machine only gets a warning: this server has its own value, or runs from another product's configuration.
    private mutating func checkEtcdVariables(
        in environment: [String: String], prefix: String, flags: [ServerFlag]
    ) throws(UsageError) {
        for flag in flags where flag.isSecuritySetting {
            for suffix in flag.names.map(ServerFlag.environmentSuffix) {
                let variable = "\(Personality.etcd.environmentPrefix)_\(suffix)"
                guard let value = environment[variable], !value.isEmpty,
                    !flag.isEquivalent(value, self[flag.name])
                else { continue }
                guard isGiven(flag.name) || !translated.isEmpty else {
                    throw UsageError(
                        message: "the security setting \(variable) would be ignored, because this command "
                            + "does not run under the name etcd; rename it to \(prefix)_\(suffix), or unset it"
                    )
                }
                notices.append(
                    "the security setting \(variable) is ignored, because this command does not run under the "
                        + "name etcd; set \(prefix)_\(suffix) if it is meant for this server")
            }
        }
    }

    /// Refuses what would be unsafe to ignore and notes what is ignored.
    private mutating func judge(_ flags: [ServerFlag]) throws(UsageError) {
        for flag in flags {
            guard let value = given[flag.name] else { continue }
            let shown = Secrets.display(value, of: flag.name)
            switch flag.standing {
            case .used: break
            case .accepted(let reason):
                if value != flag.standard {
                    notices.append("--\(flag.name)=\(shown) has no effect: \(reason)")
                }
            case .refused(let harmless, let reason):
                let normal = flag.kind == .bool ? GoSyntax.bool(value).map { "\($0)" } ?? value : value
                if !harmless.contains(normal) {
                    throw UsageError(message: "--\(flag.name)=\(shown): \(reason)")
                }
            }
        }
    }
}

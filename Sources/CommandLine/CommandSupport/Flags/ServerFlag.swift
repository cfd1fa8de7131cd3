import TextForms

/// One option of the server, as an operator may give it: `--name=x`, `SYNOD_NAME=x`, `name: x`.
///
/// A flag stands in `serverFlags` once. From that row come its syntax on the command line, the name of its
/// environment variable, its key in the configuration file, its default, its help, and its row in the
/// documentation.
package struct ServerFlag: Sendable {
    package enum Kind: Sendable, Equatable {
        case text
        case choice([String])
        case bool
        case unsigned
        case integer
        /// A `ByteSize`.
        case size
        /// A `ByteSize`, or a negative number.
        case signedSize
        /// A number of seconds, or a `SettingDuration` of whole seconds.
        case seconds
        /// See `SettingList.limits`. Repeated flags add up.
        case limits
        /// A `SettingDuration`: `1h30m`, `7d`; a bare number is refused, except `0`.
        case duration
        /// URLs with a scheme, a host and a port, separated by commas.
        case urls
        /// Names with truth values, separated by commas: `Name=true,Name=false`.
        case gates
    }

    /// What becomes of the value.
    package enum Standing: Sendable, Equatable {
        case used
        /// Taken and not used, because nothing that a client or an operator relies on depends on it.
        case accepted(because: String)
        /// Refused unless the value is one of these: to ignore it would be unsafe.
        case refused(unless: [String], because: String)
    }

    /// A heading of the help. A family of clients may have its own.
    package struct Section: Hashable, Sendable {
        package let title: String

        package init(title: String) { self.title = title }

        package static let member = Section(title: "Member")
        package static let cluster = Section(title: "Cluster")
        package static let security = Section(title: "Security")
        package static let observation = Section(title: "Logging and metrics")
        package static let features = Section(title: "Features")
        package static let unsafe = Section(title: "Unsafe")
    }

    package let name: String
    package let section: Section
    package let kind: Kind
    package let standard: String
    package let help: String
    package var standing: Standing = .used
    /// Older and newer spellings of the same option.
    package var aliases: [String] = []
    /// An empty value switches something off, and so does an empty variable.
    package var emptyMeansNone = false

    package init(
        name: String, section: Section, kind: Kind, standard: String, help: String,
        standing: Standing = .used, aliases: [String] = [], emptyMeansNone: Bool = false
    ) {
        self.name = name
        self.section = section
        self.kind = kind
        self.standard = standard
        self.help = help
        self.standing = standing
        self.aliases = aliases
        self.emptyMeansNone = emptyMeansNone
    }

    /// All spellings.
    package var names: [String] { [name] + aliases }

    /// `listen-client-urls` → `LISTEN_CLIENT_URLS`; a prefix and an underscore go before it.
    package static func environmentSuffix(_ name: String) -> String {
        String(name.map { $0 == "-" ? "_" : Character($0.uppercased()) })
    }

    /// What etcd's versions know as feature gates, and their names for whole groups.
    package static let gates = [
        "AllAlpha", "AllBeta", "StopGRPCServiceOnDefrag", "TxnModeWriteWithSharedBuffer",
        "InitialCorruptCheck",
        "CompactHashCheck", "LeaseCheckpoint", "LeaseCheckpointPersist", "SetMemberLocalAddr",
        "FastLeaseKeepAlive", "PriorityRequest",
    ]

    private static func complaintAboutGates(_ text: String) -> String? {
        for piece in SettingList.items(text) {
            let pair = trimmed(piece).split(separator: "=", maxSplits: 1).map(String.init)
            guard pair.count == 2 else { return "missing bool value for \(trimmed(piece))" }
            if GoSyntax.bool(pair[1]) == nil { return "invalid value of \(pair[0])=\(pair[1])" }
            if !gates.contains(pair[0]) {
                return "unrecognized feature gate: \(pair[0])" + NearestName.hint(pair[0], in: gates)
            }
        }
        return nil
    }

    /// The value in the one form that its readers expect, such as a size in bytes. An invalid value stays as it is.
    package func spelled(_ value: String) -> String {
        let text: String = trimmed(value)
        switch kind {
        case .choice(let allowed): return allowed.first { $0.lowercased() == text.lowercased() } ?? value
        case .bool, .unsigned, .integer: return text
        case .size, .signedSize: return ByteSize.bytes(text).map { "\($0)" } ?? text
        case .duration: return SettingDuration.inGoSyntax(text) ?? value
        case .seconds:
            let second: Int64 = 1_000_000_000
            return SettingDuration.nanoseconds(text).flatMap {
                $0.isMultiple(of: second) ? "\($0 / second)" : nil
            } ?? text
        case .text, .urls, .gates, .limits: return value
        }
    }

    /// The value of a flag that is given again.
    package func merging(_ earlier: String?, _ later: String) -> String {
        guard kind == .limits, let earlier else { return later }
        return SettingList.merging(limits: earlier, later)
    }

    /// Says what is wrong with a value, or nil when it has the form that the flag asks for.
    package func complaint(about value: String) -> String? {
        switch kind {
        case .text, .limits: return nil
        case .choice(let allowed):
            return allowed.contains(value) ? nil : "expected one of \(allowed.joined(separator: ", "))"
        case .bool: return GoSyntax.bool(value) == nil ? "parse error" : nil
        case .unsigned: return UInt(value) == nil ? "parse error" : nil
        case .integer: return Int(value) == nil ? "parse error" : nil
        case .size, .signedSize:
            let isNumber: Bool = kind == .size ? UInt(value) != nil : Int(value) != nil
            return isNumber ? nil : "parse error: expected a size such as 4096, 100MB or 2GiB"
        case .seconds:
            return UInt(value) == nil ? "parse error: expected whole seconds, such as 90 or 5m" : nil
        case .duration:
            return GoDuration.nanoseconds(value) == nil
                ? "parse error: expected a duration such as 30s, 1h30m or 7d" : nil
        case .gates: return Self.complaintAboutGates(value)
        case .urls:
            do throws(UsageError) {
                _ = try ServerURL.list(value)
                return nil
            } catch {
                return error.message
            }
        }
    }
}

/// The command line, the environment or the configuration file asks for something that cannot be done.
package struct UsageError: Error, Equatable {
    package let message: String
    /// 2 for a line that cannot be read, 1 for values that do not fit together.
    package var exitCode: Int32 = 1

    package init(message: String, exitCode: Int32 = 1) { (self.message, self.exitCode) = (message, exitCode) }
}

extension ServerFlag {
    /// One of a verb, which has no place in the server's tables.
    package static func option(_ name: String, _ kind: Kind, _ help: String) -> ServerFlag {
        ServerFlag(name: name, section: .member, kind: kind, standard: "", help: help)
    }
}

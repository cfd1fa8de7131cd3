import CommandSupport
import FileAccess

/// What an operator says to Apache's server by flags of its JVM: `SERVER_JVMFLAGS="-Dzookeeper.superUser=ann …"`.
///
/// Each `-Dzookeeper.NAME` is the key NAME of zoo.cfg, which counts where both are there. Much of what is about security is
/// told only so, and would be missed in silence.
package enum JVMFlags {
    private static let prefix = "zookeeper."
    /// Those with another beginning that mean something here.
    private static let others = [
        "java.security.auth.login.config", "java.security.krb5.conf", "java.security.krb5.realm",
        "java.security.krb5.kdc", "jute.maxbuffer",
    ]

    package static let missingLoginFile: String =
        "needs a JAAS file; set java.security.auth.login.config in zoo.cfg or SERVER_JVMFLAGS"

    /// In the variables that `zkServer.sh` hands on, which parts them at blanks and knows no quotation marks.
    package static func all(in environment: [String: String]) -> [(name: String, value: String)] {
        ["SERVER_JVMFLAGS", "JVMFLAGS"].flatMap {
            environment[$0]?.split(whereSeparator: \.isWhitespace) ?? []
        }
        .compactMap { flag in
            guard flag.hasPrefix("-D"), let equals = flag.firstIndex(of: "=") else { return nil }
            return (String(flag[..<equals].dropFirst(2)), String(flag[flag.index(after: equals)...]))
        }
    }

    /// Those that are keys of zoo.cfg, under the key's name.
    package static func properties(in environment: [String: String]) -> [(name: String, value: String)] {
        all(in: environment).compactMap { name, value in
            if others.contains(name) { return (name, value) }
            return name.hasPrefix(prefix) ? (String(name.dropFirst(prefix.count)), value) : nil
        }
    }

    /// Java also accepts a `file:` URL, and a leading `=` that excludes the default files.
    static func path(_ location: String) -> String {
        let text: Substring = location.trimmingPrefix("=")
        return String(text.lowercased().hasPrefix("file:") ? text.dropFirst("file:".count) : text)
    }

    /// Warnings about options that ZooKeeper's start scripts would pass on, but that have not reached Synod.
    package static func unreadOptions(of file: ZooConfiguration, in environment: [String: String]) -> [String]
    {
        var sources: [(name: String, text: String?, remedy: String)] = [
            "KAFKA_OPTS", "EXTRA_ARGS", "JAVA_OPTS", "JAVA_TOOL_OPTIONS",
        ].map {
            ($0, environment[$0], "set SERVER_JVMFLAGS=\"$\($0)\"")
        }
        for name in ["java.env", "zookeeper-env.sh"] {
            let path: String = LocalFile.parent(of: file.path) + "/" + name
            sources.append(
                (
                    path, try? file.surroundings.read(path),
                    "run \"set -a; . \(path)\" before you start the server"
                ))
        }
        return sources.compactMap { source in
            let words: [Substring] = (source.text ?? "").split(whereSeparator: \.isNewline)
                .filter { !trimmed($0).hasPrefix("#") && !$0.contains("CLIENT_JVMFLAGS") }
                .flatMap { $0.split { "\"'".contains($0) } }
            let unread: String? = properties(in: ["JVMFLAGS": words.joined(separator: " ")]).map(\.name).first
            {
                if case .used? = ZooKey.named($0) { file.properties[$0] == nil } else { false }
            }
            return unread.map {
                "\(source.name) sets \($0), but Synod does not read it there; \(source.remedy)"
            }
        }
    }
}

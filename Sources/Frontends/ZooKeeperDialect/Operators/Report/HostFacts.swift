import Glibc

/// The machine and the user, under the names that Java has for them.
enum HostFacts {
    static var all: [(name: String, value: String)] {
        var system = utsname()
        uname(&system)
        let architecture = text(&system.machine)
        let user = getpwuid(geteuid())
        return [
            ("host.name", text(&system.nodename)), ("os.name", text(&system.sysname)),
            ("os.arch", architecture == "x86_64" ? "amd64" : architecture),
            ("os.version", text(&system.release)),
            ("user.name", user.map { String(cString: $0.pointee.pw_name) } ?? "?"),
            ("user.home", user.map { String(cString: $0.pointee.pw_dir) } ?? "?"),
            ("user.dir", workingDirectory),
        ]
    }

    private static func text<Field>(_ field: inout Field) -> String {
        withUnsafeBytes(of: &field) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }
    }

    private static var workingDirectory: String {
        guard let path = getcwd(nil, 0) else { return "?" }
        defer { free(path) }
        return String(cString: path)
    }
}

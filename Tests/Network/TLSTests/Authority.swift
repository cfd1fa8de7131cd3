import Foundation

/// Signs certificates in a folder of its own, by the command line of OpenSSL, until it is forgotten.
final class Authority {
    struct CommandFailed: Error { let command: String }

    let folder = NSTemporaryDirectory() + "synod-tls-\(UUID().uuidString)"

    init(name: String = "authority") throws {
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        try openssl(
            "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -keyout ca.key -out ca.pem",
            "-subj", "/CN=\(name)")
    }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    func path(_ name: String) -> String { "\(folder)/\(name)" }

    /// `NAME.pem` with the certificate and its key, which also stands alone in `NAME.key`.
    @discardableResult
    func sign(_ name: String, subject: String? = nil) throws -> String {
        try openssl(
            "req -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout \(name).key -out request",
            "-subj",
            subject ?? "/CN=\(name)")
        try openssl(
            "x509 -req -in request -CA ca.pem -CAkey ca.key -CAcreateserial -days 1 -out \(name).pem")
        let key = try String(contentsOfFile: path("\(name).key"), encoding: .utf8)
        let certificate = try String(contentsOfFile: path("\(name).pem"), encoding: .utf8)
        try (certificate + key).write(toFile: path("\(name).pem"), atomically: true, encoding: .utf8)
        return path("\(name).pem")
    }

    /// `more` are arguments that may have blanks in them.
    func openssl(_ arguments: String, _ more: String...) throws {
        try run("openssl", arguments.split(separator: " ").map(String.init) + more)
    }

    func run(_ program: String, _ arguments: [String]) throws {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        process.arguments = [program] + arguments
        process.currentDirectoryURL = URL(fileURLWithPath: folder)
        process.standardError = FileHandle.nullDevice
        process.standardOutput = FileHandle.nullDevice
        try process.run()
        process.waitUntilExit()
        guard process.terminationStatus == 0 else {
            throw CommandFailed(command: "\(program) \(arguments.joined(separator: " "))")
        }
    }
}

import Foundation
import HostingTLS

@testable import Hosting

/// Signs certificates in a folder of its own, by the command line of OpenSSL, until it is forgotten.
final class Authority {
    struct CommandFailed: Error { let command: String }

    private let folder = NSTemporaryDirectory() + "synod-hosting-\(UUID().uuidString)"

    init() throws {
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        try openssl("req -x509 -days 2 -keyout ca.key -out ca.pem -subj /CN=authority \(Self.key)")
    }

    var keyPath: String { "\(folder)/ca.key" }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    private static let key = "-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes"

    /// What a process of that name shows, until `end`; with the key of that path where it is not its own.
    func encryption(
        of name: String, end: String = "20490101000000Z", key: String? = nil
    ) throws -> HostEncryption {
        try openssl("req -keyout \(name).key -out \(name).request -subj /CN=\(name) \(Self.key)")
        try Data().write(to: URL(fileURLWithPath: "\(folder)/index"))
        try
            "[ca]\ndefault_ca=it\n[it]\ndatabase=index\nserial=serial\nnew_certs_dir=.\npolicy=any\n[any]\ncommonName=supplied\n"
            .write(toFile: "\(folder)/settings", atomically: true, encoding: .utf8)
        try openssl(
            "ca -batch -notext -config settings -md sha256 -rand_serial -cert ca.pem -keyfile ca.key "
                + "-startdate 20200101000000Z -enddate \(end) "
                + "-in \(name).request -out \(name).pem")
        return .mutual(
            certificate: "\(folder)/\(name).pem", key: key ?? "\(folder)/\(name).key",
            authority: "\(folder)/ca.pem")
    }

    private func openssl(_ arguments: String) throws {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        process.arguments = ["openssl"] + arguments.split(separator: " ").map(String.init)
        process.currentDirectoryURL = URL(fileURLWithPath: folder)
        process.standardError = FileHandle.nullDevice
        process.standardOutput = FileHandle.nullDevice
        try process.run()
        process.waitUntilExit()
        guard process.terminationStatus == 0 else { throw CommandFailed(command: arguments) }
    }
}

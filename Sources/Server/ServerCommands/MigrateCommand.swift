import AdminCLI
import CommandSupport
import Coordination
import Glibc
import Migration
import Runtime
import ServerConfiguration
import ServerHost
import WriteAheadLog

/// `synod migrate`. This adds what needs more than the admin API: a new standby, and the fence of a local server.
package enum MigrateCommand {
    private static let fileFlags: [String] = [
        "source-cacert", "source-cert", "source-key", "source-password-file", "source-token-file",
    ]

    package static func run(_ arguments: [String]) -> Int32 {
        var fence: CutoverFence?
        defer { fence?.end() }
        return AdminCommand.migrate.run(arguments) { (name: String, flags: inout AdminFlags) in
            if name == "fence" { return try FenceCommand(flags).run() }
            if name == "cutover", flags["endpoint"] == nil, !flags.isTrue("force") {
                fence = CutoverFence(try AdminClient(flags))
            }
            guard
                name == "start"
                    || name == "check" && MigrationSource.parameters.contains(where: { flags[$0] != nil })
            else {
                return nil
            }
            // The members read these files, from their own working directories.
            for flag in fileFlags { flags[flag] = flags[flag].map(absolute) }
            let source: MigrationSource = try MigrationSource { [flags] in flags[$0] }
            try source.check()
            if name == "start", source.kind == "synod", let directory: String = flags["data-dir"],
                !DataDirectory.isClaimed(directory)
            {
                return try createStandby(of: source, flags)
            }
            if let flag: String = AdminCommand.standbyFlagNames.first(where: { flags[$0] != nil }) {
                throw UsageError(
                    message: "--\(flag) applies only to --from=synod with a new --data-dir", exitCode: 2)
            }
            return nil
        }
    }

    private static func absolute(_ path: String) -> String {
        guard !path.hasPrefix("/"), let directory: UnsafeMutablePointer<CChar> = getcwd(nil, 0) else {
            return path
        }
        defer { free(directory) }
        return String(cString: directory) + "/" + path
    }

    private static func createStandby(of source: MigrationSource, _ flags: AdminFlags) throws -> Int32 {
        let allowed: [String] = MigrationSource.parameters + AdminCommand.standbyFlagNames + ["data-dir"]
        if let flag: String = flags.names.first(where: { !allowed.contains($0) }) {
            throw UsageError(message: "--\(flag) does not apply to a new standby", exitCode: 2)
        }
        let own: [String] = ["name", "data-dir", "initial-advertise-peer-urls"].compactMap { (name: String) in
            flags[name].map { "--\(name)=\($0)" }
        }
        let values = try FlagValues(
            arguments: own, environment: [:], prefix: "", flags: restoreFlags
        ) { _ in "" }
        let options = try ServerOptions(values, personality: .synod)
        let restored: Restoration = try StandbySeed.create(
            options, following: source, backlogBytes: flags["backlog-bytes"])
        print(
            "created the standby member \"\(options.name)\" in \(options.dataDirectory) at revision \(restored.contents.revision)"
        )
        return 0
    }
}

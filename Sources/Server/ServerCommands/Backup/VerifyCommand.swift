import AdminAPI
import CommandSupport
import Coordination
import Glibc
import ScheduledBackups
import ServerConfiguration
import TextForms

extension FileCommand {
    static let verify = FileCommand(
        name: "backup verify", abstract: "Check a backup file, or all scheduled backups and their archive.",
        discussion: HelpText.wrapped(
            """
            The command reads the whole file and checks its checksums, the order of its entries and its end marker. \
            FILE may also be a segment of the change archive, or - for standard input.

            If FILE is a directory or s3://BUCKET/PREFIX, the command checks every backup and segment there, and that the \
            segments of each timeline connect its backups without a gap and reach the recorded end. It exits with 1 if it finds a problem.

            """),
        flags: [.option("json", .bool, "Print the result as JSON."), BackupKeys.readingFlag]
            + BackupLocation.s3Flags,
        environmentPrefix: Personality.synod.environmentPrefix
    ) { (file: String, values: FlagValues) in
        let (keys, location) = (
            try BackupKeys(path: values[BackupKeys.flagName]), BackupLocation(file, values)
        )
        location.warnOfUnusedFlags(command: "backup verify")
        if location.isBucket || location.isDirectory {
            let destination: any BackupDestination = try location.open(
                keys: keys, attempts: BackupLocation.commandAttempts)
            return try DestinationVerification(of: destination).report(asJSON: values.isTrue("json"))
        }
        let source = try BackupSource(file, keys: keys)
        var (stream, usage): (CheckpointStream, StorageUsage) = (CheckpointStream(), StorageUsage())
        var bytes: Int = 0
        do {
            while case let chunk = try source.read(), !chunk.isEmpty {
                if bytes == 0, ArchiveSegment.isOne(chunk) {
                    return try verifySegment(file, chunk, source, asJSON: values.isTrue("json"))
                }
                bytes += chunk.count
                try chunk.withUnsafeBytes { try usage.add(checkpoint: $0, of: &stream) }
            }
            try stream.expectEnd()
        } catch let error as CheckpointError {
            let hint: String =
                error.code == .foreign ? ". For an etcd snapshot, use synod snapshot status" : ""
            throw UsageError(message: "\(file) is \(error)\(hint)")
        }
        let revision = Int(stream.contents.head?.revision ?? 0)
        let apis: [(name: String, bytes: Int)] = StorageUsage.accounts(of: Ledger.families).map {
            (StorageUsage.apiName(of: $0), usage[$0])
        }
        if values.isTrue("json") {
            let result: JSONValue = [
                "revision": revision, "entries": Int(clamping: stream.contents.rows), "bytes": bytes,
                "apis": apis.map { ["api": $0.name, "bytes": $0.bytes] as JSONValue },
            ]
            return print(result.adminEncoded)
        }
        print("\(file) is an intact backup of revision \(revision), \(byteSize(bytes))")
        for api in apis {
            print(HelpText.entry(api.name, api.bytes > 0 ? byteSize(api.bytes) : "no data", column: 13))
        }
    }

    private static func verifySegment(
        _ file: String, _ beginning: [UInt8], _ source: BackupSource, asJSON: Bool
    ) throws {
        var bytes: [UInt8] = beginning
        while bytes.count <= ArchiveSegment.maxFileBytes, case let chunk = try source.read(), !chunk.isEmpty {
            bytes += chunk
        }
        let commands: AppliedCommands
        do { commands = try ArchiveSegment.decode(bytes).commands } catch {
            throw UsageError(message: "\(file) is a damaged archive segment: \(error)")
        }
        let last: AppliedCommands.Item? = commands.items.last
        let result: JSONValue = [
            "firstSlot": Int(clamping: commands.slots.lowerBound),
            "lastSlot": Int(clamping: commands.slots.upperBound),
            "commands": commands.items.count, "revision": last.map { Int($0.revision) },
            "time": last.map { utcTime($0.unixMilliseconds) },
            "bytes": bytes.count,
        ]
        let end: String =
            last.map { ", up to revision \($0.revision) of \(utcTime($0.unixMilliseconds))" } ?? ""
        print(
            asJSON
                ? result.adminEncoded
                : "\(file) is an intact archive segment with \(commands.items.count) commands\(end)")
    }

    /// `synod backup verify` alone, or followed only by flags of a backup, saves a backup to a file named `verify`.
    package static func runBackup(_ arguments: [String]) -> Int32 {
        let rest: [String] = Array(arguments.dropFirst())
        let isVerification: Bool =
            arguments.first == "verify" && !rest.isEmpty
            && (try? GoSyntax.parse(rest, flags: backupFlags).rest.isEmpty) != true
        return isVerification ? verify.run(rest) : backup.run(arguments)
    }
}

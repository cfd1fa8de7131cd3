import CommandSupport
import Coordination
import EtcdDialect
import Glibc
import ServerConfiguration
import ServerHost
import TextForms

/// `synod snapshot`, and what a link named `etcdutl` does: the same commands and flags as etcd's tool has for snapshots.
package enum SnapshotCommand {
    package static let abstract = "Verify or restore a backup or an etcd snapshot, like etcdutl."

    private static let help = """
        usage: synod snapshot restore FILE [flags]
               synod snapshot status FILE [-w simple|json|table]

        \(abstract)

        FILE is a backup from synod backup, or a snapshot from etcdctl snapshot save
        (taken from Synod or etcd).

        commands:
          restore  Restore FILE into the data directory of a new member. For the flags,
                   see synod snapshot restore --help.
          status   Verify FILE and print its hash, revision, number of keys and size.

        flags of status:
          --write-out FORMAT  Output format: simple (the default), json or table. The
                              short form is -w.
        """

    /// The exit code. `personality`: of the server that is started next.
    package static func run(_ arguments: [String], as personality: Personality = .synod) -> Int32 {
        let rest = Array(arguments.dropFirst())
        let asksForHelp = rest.contains { ["--help", "-h"].contains($0) }
        switch arguments.first {
        case "restore": return FileCommand.restore(as: personality).run(rest)
        case "status" where !asksForHelp:
            do throws(UsageError) { try status(rest) } catch {
                writeAll("synod snapshot status: \(error.message)\n", to: 2)
                return error.exitCode
            }
            return 0
        case nil, "--help", "-h", "help", "status":
            print(help)
            return 0
        case let other?:
            writeAll("synod snapshot: unknown command \"\(other)\"; expected restore or status\n", to: 2)
            return 2
        }
    }

    /// What a link named `etcdutl` is asked.
    package static func runAsTool(_ arguments: [String]) -> Int32 {
        switch arguments.first {
        case "snapshot": return run(Array(arguments.dropFirst()), as: .etcd)
        case "version":
            print("etcdutl version: \(Versions.etcd)\nAPI version: \(Versions.etcdAPI)")
            return 0
        default:
            writeAll("etcdutl: Synod supports only the commands snapshot and version\n", to: 2)
            return 2
        }
    }

    private static func status(_ arguments: [String]) throws(UsageError) {
        let forms = OptionValue<String>.choice(["simple", "json", "table"]) { $0 }
        let row = OptionRow<String>.value("--write-out", forms) { $0 = $1 }
        var form = "simple"
        let files: [String]
        do throws(OptionError) {
            files = try OptionTable([row.or("-w")], takesOperands: true).parse(arguments, into: &form)
        } catch {
            throw UsageError(message: error.description, exitCode: 2)
        }
        guard let file = files.first, files.count == 1, !file.hasPrefix("-") else {
            throw UsageError(message: "expected one FILE; see synod snapshot --help", exitCode: 2)
        }
        let found: Summary
        do {
            found = try summary(ofBackup: file) ?? summary(ofSnapshot: file)
        } catch let error as UsageError {
            throw error
        } catch {
            throw UsageError(message: "\(file) is \(error)")
        }
        let cells = [
            String(found.hash, radix: 16), "\(found.revision)", "\(found.entries)", size(found.bytes),
        ]
        switch form {
        case "json":
            print(
                #"{"hash":\#(found.hash),"revision":\#(found.revision),"totalKey":\#(found.entries),"#
                    + #""totalSize":\#(found.bytes)}"#)
        case "table": printTable(["HASH", "REVISION", "TOTAL KEYS", "TOTAL SIZE"], cells)
        default: print(cells.joined(separator: ", "))
        }
    }

    private typealias Summary = (hash: UInt32, revision: Int64, entries: Int, bytes: Int)

    private static func summary(ofSnapshot file: String) throws -> Summary {
        do {
            let found = try EtcdSnapshot(file).summary()
            return (found.hash, found.revision, found.entries, found.bytes)
        } catch EtcdSnapshotError.damaged(let reason) {
            // Only a file that begins like a snapshot is known to be a damaged one.
            let beginning: [UInt8] = try BackupSource(file).read()
            if EtcdSnapshot.isOne(beginning) { throw EtcdSnapshotError.damaged(reason) }
            guard !BackupSource.isEncrypted(beginning) else {
                throw UsageError(
                    message: "\(file) is encrypted; use synod backup verify with --\(BackupKeys.flagName)")
            }
            let isGzip: Bool = beginning.starts(with: [0x1F, 0x8B])
            let hint: String = isGzip ? "; for a Consul snapshot, use synod consul snapshot inspect" : ""
            throw UsageError(message: "\(file) is not a Synod backup or an etcd snapshot\(hint)")
        }
    }

    /// Verifies a file that `synod backup` wrote. Returns nil if the file does not begin like one.
    private static func summary(ofBackup file: String) throws -> Summary? {
        let source: BackupSource = try BackupSource(file)
        var (stream, bytes) = (CheckpointStream(), 0)
        do {
            while case let chunk = try source.read(), !chunk.isEmpty {
                bytes += chunk.count
                try chunk.withUnsafeBytes { try stream.verify($0) }
            }
            try stream.expectEnd()
        } catch let error as CheckpointError {
            // A backup is recognized by the envelope of its first piece: a length and two checksums.
            let envelopeBytes: Int = 12
            if error.code == .foreign || bytes < envelopeBytes { return nil }
            if error.code == .unknown { throw error }
            let fault: String = error.code == .torn ? "it is truncated" : "it fails the integrity checks"
            throw UsageError(message: "\(file) is a damaged Synod backup: \(fault)")
        }
        let hash = UInt32(truncatingIfNeeded: stream.digest)
        return (hash, stream.contents.head?.revision ?? 0, Int(clamping: stream.contents.rows), bytes)
    }

    private static func printTable(_ names: [String], _ cells: [String]) {
        let widths = zip(names, cells).map { max($0.count, $1.count) }
        let line = "+" + widths.map { String(repeating: "-", count: $0 + 2) + "+" }.joined()
        func blanks(_ count: Int) -> String { String(repeating: " ", count: count) }
        func row(_ texts: [String], isCentred: Bool = false) -> String {
            let filled = zip(texts, widths).map { text, width in
                let gap = width - text.count
                let behind = isCentred ? gap - gap / 2 : 0
                return " \(blanks(gap - behind))\(text)\(blanks(behind)) |"
            }
            return "|" + filled.joined()
        }
        print([line, row(names, isCentred: true), line, row(cells), line].joined(separator: "\n"))
    }

    /// In powers of 1000, with one digit behind the point below ten.
    private static func size(_ bytes: Int) -> String {
        var (amount, units) = (Double(bytes), ["B", "kB", "MB", "GB", "TB"][...])
        while amount >= 1000, units.count > 1 {
            amount /= 1000
            units.removeFirst()
        }
        let tenths = (amount * 10).rounded()
        guard bytes >= 10, tenths < 100 else { return "\(Int(amount.rounded())) \(units.first!)" }
        return "\(Int(tenths) / 10).\(Int(tenths) % 10) \(units.first!)"
    }
}

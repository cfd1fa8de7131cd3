import AgeEncryption
import FileAccess

/// The file of keys that `--backup-key-file` names.
package struct BackupKeys: Sendable {
    package static let flagName: String = "backup-key-file"
    package static let readingFlag: ServerFlag = .option(
        flagName, .text,
        "Path to a file with the secret keys, in the format of age-keygen, that decrypt backups.")
    package static let writingFlag: ServerFlag = .option(
        flagName, .text,
        "Path to a file with keys in the format of age-keygen. The backup is encrypted with them.")

    /// Nil without the flag.
    package let keys: AgeKeys?
    private let path: String

    /// - Parameter path: nil or empty for no keys.
    package init(path: String? = nil) throws(UsageError) {
        self.path = path ?? ""
        guard let path, !path.isEmpty else {
            keys = nil
            return
        }
        do {
            keys = try AgeKeys(text: try TextFile.read(path, maxBytes: 1 << 20))
        } catch {
            throw UsageError(
                message:
                    "cannot use --\(Self.flagName)=\(path): \((error as? TextFile.Failure)?.reason ?? "\(error)")"
            )
        }
    }

    /// False if a file that is written with these keys cannot be read with them.
    package var canReadOwnFiles: Bool { keys?.canDecrypt ?? true }

    /// The error for a file that none of the keys decrypts.
    package func mismatch(of file: String) -> UsageError {
        let remedy: String =
            keys == nil
            ? "give its secret key with --\(Self.flagName)"
            : keys?.canDecrypt == true ? "no key in \(path) decrypts it" : "\(path) has only public keys"
        return UsageError(message: "\(file) is encrypted; \(remedy)")
    }
}

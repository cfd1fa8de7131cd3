import CommandSupport
import FoundationEssentials
import Glibc

extension AgentSettings.Surroundings {
    package static var system: Self {
        Self(
            hostName: {
                var name = [CChar](repeating: 0, count: 256)
                gethostname(&name, name.count - 1)
                return String(decoding: name.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
            }(),
            temporaryDirectory: { () throws(UsageError) in
                let folder = ProcessInput.environment["TMPDIR"] ?? "/tmp"
                var template = Array("\(folder)/consul-dev-XXXXXX".utf8CString)
                guard mkdtemp(&template) != nil else {
                    throw UsageError(
                        message:
                            "cannot create a temporary directory in \(folder): \(String(cString: strerror(errno)))"
                    )
                }
                let path = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
                ForgottenDirectory.path = path
                atexit { try? FileManager.default.removeItem(atPath: ForgottenDirectory.path) }
                return path + "/data"
            },
            privateAddress: {
                try? AddressTemplate(interfaces: InterfaceAddress.ofThisMachine()).expand(
                    "{{ GetPrivateIP }}")
            })
    }
}

/// What a server that keeps nothing leaves behind, until the process ends.
private enum ForgottenDirectory {
    /// Set before the first thread is made.
    nonisolated(unsafe) static var path = ""
}

import Glibc

/// The names under which programs on this machine reach it without asking DNS.
package enum MachineNames {
    /// The host name, and the names that `/etc/hosts` gives to loopback addresses. They are read at the first use.
    package static let all: [String] = {
        var name = [CChar](repeating: 0, count: 256)
        gethostname(&name, name.count - 1)
        let hostName = String(decoding: name.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
        return [hostName] + loopbackNames(in: (try? LocalFile.read("/etc/hosts")) ?? [])
    }()

    private static func loopbackNames(in hosts: [UInt8]) -> [String] {
        hosts.split(separator: UInt8(ascii: "\n")).flatMap { (line: ArraySlice<UInt8>) -> [String] in
            let words: [String] = line.prefix { $0 != UInt8(ascii: "#") }.split { $0 <= UInt8(ascii: " ") }
                .map { String(decoding: $0, as: UTF8.self) }
            guard let address: String = words.first, address.hasPrefix("127.") || address == "::1" else {
                return []
            }
            return Array(words.dropFirst())
        }
    }
}

import CommandSupport
import FileAccess
import Glibc
import NIOCore

/// A TCP socket that listens in this network namespace.
struct ListeningSocket {
    let address: SocketAddress
    let inode: ino_t

    static func all() -> [ListeningSocket] {
        ["tcp", "tcp6"].flatMap { (table: String) in
            String(decoding: (try? LocalFile.read("/proc/net/" + table)) ?? [], as: UTF8.self).split(
                separator: "\n"
            )
            .compactMap(ListeningSocket.init)
        }
    }

    /// A line has the local address at 1, the state at 3 and the inode at 9. An address is in words of the host's byte order.
    init?(line: Substring) {
        let fields: [Substring] = line.split(separator: " ")
        guard fields.count > 9, fields[3] == "0A", let inode = ino_t(fields[9]),
            let port = Int(fields[1].suffix(4), radix: 16)
        else { return nil }
        var (digits, bytes): (Substring, [UInt8]) = (fields[1].dropLast(5), [])
        while let word = UInt32(digits.prefix(8), radix: 16) {
            withUnsafeBytes(of: word) { bytes += $0 }
            digits = digits.dropFirst(8)
        }
        // Java listens for IPv4 on IPv6 sockets.
        if bytes.starts(with: [UInt8](repeating: 0, count: 10) + [0xFF, 0xFF]) { bytes.removeFirst(12) }
        guard let address = try? SocketAddress(packedIPAddress: ByteBuffer(bytes: bytes), port: port) else {
            return nil
        }
        (self.address, self.inode) = (address, inode)
    }

    var isWildcard: Bool { address.ipAddress == "0.0.0.0" || address.ipAddress == "::" }

    /// Whether a connection to `wanted` would arrive here.
    func accepts(_ wanted: SocketAddress) -> Bool {
        address.port == wanted.port
            && (address.ipAddress == wanted.ipAddress || isWildcard && wanted.isOfThisMachine)
    }
}

extension SocketAddress {
    init(hostAndPort: String) throws {
        let url = try ServerURL("http://" + hostAndPort)
        self = try .makeAddressResolvingHost(url.host, port: Int(url.port))
    }

    var isOfThisMachine: Bool {
        var probe: SocketAddress = self
        probe.port = 0
        let descriptor: Int32 = socket(self.protocol.rawValue, Int32(SOCK_DGRAM.rawValue), 0)
        defer { close(descriptor) }
        return probe.withSockAddr { Glibc.bind(descriptor, $0, socklen_t($1)) == 0 }
    }
}

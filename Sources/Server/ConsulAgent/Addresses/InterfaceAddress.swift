import CommandSupport
import Glibc
import NIOCore

/// An IP address of a network interface.
struct InterfaceAddress: Sendable {
    let name: String
    let address: String
    let prefixLength: Int
    var isUp: Bool = true
    var hasDefaultRoute: Bool = false

    /// The networks that a template can select with `include "rfc"`. RFC 6890 lists all that are not public.
    static let networksByRFC: [String: [String]] = {
        let inside: [String] = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16"]
        let (shared, uniqueLocal): (String, String) = ("100.64.0.0/10", "fc00::/7")
        let special: [String] = [
            shared, uniqueLocal, "192.88.99.0/24", "198.18.0.0/15", "2001::/23", "2002::/16",
        ]
        return [
            "1918": inside, "6598": [shared], "4193": [uniqueLocal], "6890": inside + special + unforwardable,
        ]
    }()

    private static let loopback: [String] = ["127.0.0.0/8", "::1/128"]
    private static let linkLocal: [String] = ["169.254.0.0/16", "fe80::/10"]
    private static let unforwardable: [String] =
        loopback + linkLocal + [
            "0.0.0.0/8", "192.0.0.0/24", "192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24", "240.0.0.0/4",
            "2001:db8::/32",
        ]

    var isIPv4: Bool { !address.contains(":") }
    var isPrivate: Bool { isIn(Self.networksByRFC["6890", default: []]) }
    var isForwardable: Bool { !isIn(Self.unforwardable) }

    /// Returns nil for an unknown flag.
    func has(flag: String) -> Bool? {
        switch flag {
        case "up": isUp
        case "down": !isUp
        case "loopback": isIn(Self.loopback)
        case "link-local unicast": isIn(Self.linkLocal)
        case "global unicast": !isIn(Self.loopback + Self.linkLocal)
        case "forwardable": isForwardable
        default: nil
        }
    }

    func isIn(_ networks: [String]) -> Bool { networks.contains { isIn(network: $0) == true } }

    /// Returns nil unless the network is in CIDR notation or is one address.
    func isIn(network: String) -> Bool? {
        let parts: [Substring] = network.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        let (own, base): ([UInt8], [UInt8]) = (Self.bytes(of: address), Self.bytes(of: String(parts[0])))
        guard !base.isEmpty, let length: Int = parts.count > 1 ? Int(parts[1]) : 8 * base.count,
            (0...8 * base.count).contains(length)
        else { return nil }
        return own.count == base.count
            && (0..<length).allSatisfy { (bit: Int) -> Bool in
                let difference: UInt8 = own[bit / 8] ^ base[bit / 8]
                return difference & (UInt8(0x80) >> (bit % 8)) == 0
            }
    }

    /// Empty for a text that is not an IP address.
    static func bytes(of address: String) -> [UInt8] {
        let isIPv6: Bool = address.contains(":")
        var bytes: [UInt8] = Array(repeating: 0, count: isIPv6 ? 16 : 4)
        return inet_pton(isIPv6 ? AF_INET6 : AF_INET, address, &bytes) == 1 ? bytes : []
    }

    static func ofThisMachine() -> [InterfaceAddress] {
        let routes: [[Substring]] = ((try? ProcessInput.contents("/proc/net/route")) ?? "").split(
            separator: "\n"
        )
        .map { $0.split(separator: "\t") }
        let gateway: Substring? = routes.first {
            $0.count > 7 && $0[1] == "00000000" && $0[7] == "00000000"
        }?[0]
        var list: UnsafeMutablePointer<ifaddrs>?
        guard getifaddrs(&list) == 0, let head: UnsafeMutablePointer<ifaddrs> = list else { return [] }
        defer { freeifaddrs(head) }
        let up: [String] = sequence(first: head) { $0.pointee.ifa_next }
            .filter { $0.pointee.ifa_flags & UInt32(IFF_UP) != 0 }.map {
                String(cString: $0.pointee.ifa_name)
            }
        return ((try? System.enumerateDevices()) ?? []).compactMap {
            (device: NIONetworkDevice) -> InterfaceAddress? in
            guard let address: String = device.address?.ipAddress else { return nil }
            return InterfaceAddress(
                name: device.name, address: address,
                prefixLength: bytes(of: device.netmask?.ipAddress ?? "").reduce(0) {
                    $0 + $1.nonzeroBitCount
                },
                isUp: up.contains(device.name), hasDefaultRoute: device.name[...] == gateway)
        }
    }
}

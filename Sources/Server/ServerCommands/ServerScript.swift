import CommandSupport
import Glibc
import ServerConfiguration
import ServerHost

/// What Apache's `zkServer.sh` does for those who run it: a link of that name on this program starts a server in the
/// foreground, and says how one stands.
package enum ServerScript {
    private static let usage =
        "usage: zkServer.sh [--config CONF-DIR] {start-foreground|status|version} [CONFIG]\n"

    /// Returns the exit code, unless a server runs in this process.
    package static func run(_ arguments: [String]) -> Int32 {
        var arguments = arguments[...]
        var directory = ProcessInput.environment["ZOOCFGDIR"] ?? "conf"
        if arguments.first == "--config", arguments.count > 1 {
            directory = arguments[arguments.startIndex + 1]
            arguments = arguments.dropFirst(2)
        }
        guard let task = arguments.popFirst() else {
            writeAll(usage, to: 2)
            return 1
        }
        let name = arguments.popFirst() ?? ProcessInput.environment["ZOOCFG"] ?? "zoo.cfg"
        let path = name.contains("/") ? name : "\(directory)/\(name)"
        switch task {
        case "start-foreground":
            writeAll("Using config: \(path)\n", to: 2)
            return ZooKeeperCommand.run([path] + arguments)
        case "status":
            writeAll("Using config: \(path)\n", to: 2)
            return status(path)
        case "version":
            print("Apache ZooKeeper, version \(Versions.zooKeeper) as \(Versions.line)")
            return 0
        case "start", "stop", "restart":
            writeAll(
                "zkServer.sh \(task): Synod runs only in the foreground; use a service manager to run "
                    + "zkServer.sh start-foreground\n", to: 2)
            return 1
        default:
            writeAll(usage, to: 2)
            return 1
        }
    }

    private static func status(_ path: String) -> Int32 {
        let address: ServerURL
        do throws(UsageError) {
            let file = try ZooConfiguration(
                text: try ProcessInput.contents(path), path: path,
                flags: JVMFlags.properties(in: ProcessInput.environment), .system)
            let text = file.flags["listen-zookeeper"] ?? ""
            if text.isEmpty {
                throw UsageError(
                    message:
                        "the server has only a TLS client port, and this command does not support TLS; query "
                        + "the AdminServer instead")
            }
            address = try ServerURL("http://" + text)
        } catch {
            writeAll("zkServer.sh status: \(error.message)\n", to: 2)
            return 1
        }
        let host = ["0.0.0.0", "::"].contains(address.host) ? "localhost" : address.host
        print("Client port found: \(address.port). Client address: \(host). Client SSL: false.")
        let answer = WordQuestion.ask("srvr", host, address.port)
        guard let mode = answer?.split(separator: "\n").first(where: { $0.hasPrefix("Mode: ") }) else {
            print("Error contacting service. It is probably not running.")
            return 1
        }
        print(mode)
        return 0
    }
}

/// Asks a server by a four-letter word.
enum WordQuestion {
    /// Nil where nobody answers within five seconds.
    static func ask(_ word: String, _ host: String, _ port: UInt16) -> String? {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var found: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(host, "\(port)", &hints, &found) == 0 else { return nil }
        defer { freeaddrinfo(found) }
        var next = found
        while let address = next?.pointee {
            next = address.ai_next
            let descriptor = socket(address.ai_family, address.ai_socktype, address.ai_protocol)
            guard descriptor >= 0 else { continue }
            defer { close(descriptor) }
            var limit = timeval(tv_sec: 5, tv_usec: 0)
            for option in [SO_RCVTIMEO, SO_SNDTIMEO] {
                setsockopt(descriptor, SOL_SOCKET, option, &limit, socklen_t(MemoryLayout<timeval>.size))
            }
            guard connect(descriptor, address.ai_addr, address.ai_addrlen) == 0 else { continue }
            writeAll(word, to: descriptor)
            var (answer, part) = ([UInt8](), [UInt8](repeating: 0, count: 4096))
            while case let count = read(descriptor, &part, part.count), count > 0 { answer += part[..<count] }
            return answer.isEmpty ? nil : String(decoding: answer, as: UTF8.self)
        }
        return nil
    }
}

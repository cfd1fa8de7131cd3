import CommandSupport
import ConsulAgent
import Glibc
import NIOCore
import ServerConfiguration

extension ZooConfiguration.Surroundings {
    package static var system: Self {
        Self(
            read: { path throws(UsageError) in try ProcessInput.contents(path) },
            names: { directory in
                guard let stream = opendir(directory) else { return [] }
                defer { closedir(stream) }
                var names: [String] = []
                while let entry = readdir(stream) {
                    let name = withUnsafePointer(to: &entry.pointee.d_name) {
                        $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
                    }
                    if name != ".", name != ".." { names.append(name) }
                }
                return names
            },
            resolve: { host throws(UsageError) in
                let address: SocketAddress
                do { address = try SocketAddress.makeAddressResolvingHost(host, port: 0) } catch {
                    throw UsageError(message: "cannot resolve the host name \(host); check the name and DNS")
                }
                let text = address.ipAddress ?? host
                // Some systems give their own name to the loopback, where no other machine could reach it.
                return text.hasPrefix("127.") && host != "localhost" ? "0.0.0.0" : text
            },
            hostName: AgentSettings.Surroundings.system.hostName)
    }
}

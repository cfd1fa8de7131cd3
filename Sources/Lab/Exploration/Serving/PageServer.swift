import FileAccess
import Glibc
import Synchronization
import TextForms

/// Serves pages to the browsers of a person or a class, with nothing but the C library, so that who explores
/// a model needs no package of others.
///
/// Each connection has a thread and one request. Browsers open connections before they need them, so a silent
/// one must not hold up another.
package final class PageServer: Sendable {
    package typealias Pages = @Sendable (PageRequest) -> PageAnswer

    /// Further connections are told to come again.
    private static let mostConnections = 256

    /// `HOST:PORT`, with the port that the system has chosen.
    package let address: String
    private let listener: Int32
    private let policy: BrowserPolicy
    private let connections = Atomic<Int>(0)
    /// Each search may hold many states, so only a few run at a time.
    private let searches = Turnstile(places: 8)

    /// - Parameter address: `HOST:PORT`, or `[HOST]:PORT` for IPv6.
    package init(listening address: String) throws(ExplorationError) {
        let (host, port) = try Self.parts(of: address)
        func fault(_ reason: UnsafePointer<CChar>) -> ExplorationError {
            ExplorationError("cannot listen on \(address): \(String(cString: reason))")
        }
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var found: UnsafeMutablePointer<addrinfo>?
        let code = getaddrinfo(host.filter { $0 != "[" && $0 != "]" }, "\(port)", &hints, &found)
        guard code == 0, let found else { throw fault(gai_strerror(code)) }
        defer { freeaddrinfo(found) }
        let listener = socket(found.pointee.ai_family, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        var (yes, length) = (Int32(1), found.pointee.ai_addrlen)
        setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, socklen_t(MemoryLayout<Int32>.size))
        guard listener >= 0, bind(listener, found.pointee.ai_addr, length) == 0, listen(listener, 128) == 0,
            getsockname(listener, found.pointee.ai_addr, &length) == 0
        else {
            let error = fault(strerror(errno))
            close(listener)
            throw error
        }
        // Addresses of both families have their port in the same place.
        let chosen = UnsafeRawPointer(found.pointee.ai_addr).loadUnaligned(as: sockaddr_in.self).sin_port
        self.listener = listener
        policy = BrowserPolicy { [host] + MachineNames.all }
        self.address = "\(host):\(UInt16(bigEndian: chosen))"
    }

    /// Throws for what is no `HOST:PORT`.
    package static func parts(of address: String) throws(ExplorationError) -> (host: String, port: UInt16) {
        guard let colon = address.lastIndex(of: ":"), colon != address.startIndex,
            let port = UInt16(address[colon...].dropFirst())
        else { throw ExplorationError("\"\(address)\" is no HOST:PORT") }
        return (String(address[..<colon]), port)
    }

    /// Says where `name` is open, and answers until the process ends.
    package func serve(as name: String, _ pages: @escaping Pages) -> Never {
        print("\(name) is open at http://\(address)/")
        fflush(nil)
        while true {
            let socket = accept(listener, nil, nil)
            guard socket >= 0 else {
                // Without descriptors the listener stays ready, and asking again at once would spin.
                if errno == EMFILE || errno == ENFILE { poll(nil, 0, 100) }
                continue
            }
            let connection = PageConnection(socket)
            let isWelcome = connections.add(1, ordering: .relaxed).newValue <= Self.mostConnections
            let isStarted =
                isWelcome
                && Self.detach { [self] in
                    connection.serve(under: policy) { request in
                        request.isSearch ? searches.pass { pages(request) } : pages(request)
                    }
                    connections.subtract(1, ordering: .relaxed)
                }
            guard !isStarted else { continue }
            connections.subtract(1, ordering: .relaxed)
            connection.refuse(PageAnswer(plain: "There are too many connections; try again.", status: 503))
        }
    }

    private final class Work {
        let body: @Sendable () -> Void
        init(_ body: @escaping @Sendable () -> Void) { self.body = body }
    }

    /// False where the system has no thread for it.
    private static func detach(_ body: @escaping @Sendable () -> Void) -> Bool {
        let work = Unmanaged.passRetained(Work(body))
        var thread = pthread_t()
        let code = pthread_create(
            &thread, nil,
            { pointer in
                if let pointer { Unmanaged<Work>.fromOpaque(pointer).takeRetainedValue().body() }
                return nil
            }, work.toOpaque())
        if code == 0 { pthread_detach(thread) } else { work.release() }
        return code == 0
    }
}

extension PageRequest {
    fileprivate var isSearch: Bool { ["outcomes", "promises", "check.json"].contains(parts.first) }
}

/// Lets so many threads through at a time, and has the others wait.
private final class Turnstile: @unchecked Sendable {
    private let semaphore = UnsafeMutablePointer<sem_t>.allocate(capacity: 1)

    init(places: UInt32) { sem_init(semaphore, 0, places) }

    deinit {
        sem_destroy(semaphore)
        semaphore.deallocate()
    }

    func pass<Value>(_ body: () -> Value) -> Value {
        while sem_wait(semaphore) != 0 {}
        defer { sem_post(semaphore) }
        return body()
    }
}

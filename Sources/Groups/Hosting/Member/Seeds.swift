import Glibc
import NIOCore
import NIOPosix

/// Where a process looks for the others. A name stands for every address that it has, as that of a headless
/// service in Kubernetes does for its pods, and is looked up again and again.
///
/// Lives on the host's event loop.
final class Seeds {
    struct Resolved: Sendable {
        /// With a remark where its name does not resolve.
        var given: HostAddress
        var addresses: [HostAddress]

        /// A machine that has an address of IPv4 and one of IPv6 is to count once: those of the kind at which
        /// a process answers.
        func addresses(ofWhichAnswer answering: Set<HostAddress>) -> [HostAddress] {
            let kinds = [
                addresses.filter { !$0.host.contains(":") }, addresses.filter { $0.host.contains(":") },
            ]
            return kinds.first { !answering.isDisjoint(with: $0) } ?? kinds.first { !$0.isEmpty } ?? []
        }
    }

    /// How long a round waits for a name server before it uses the last answer.
    private static let patience = TimeAmount.seconds(1)
    /// How long an answer serves a member whose group goes on.
    private static let calmLifetime = TimeAmount.seconds(5)

    private let loop: any EventLoop
    private let lookUp: @Sendable (HostAddress) -> Resolved
    private let given: [HostAddress]
    private var latest: [Resolved]
    private var lookedUp: NIODeadline?
    private var underWay: EventLoopFuture<Void>?

    /// - Parameter lookUp: may block.
    init(
        _ given: [HostAddress], on loop: any EventLoop,
        lookUp: @escaping @Sendable (HostAddress) -> Resolved = Seeds.lookUp
    ) {
        (self.given, self.loop, self.lookUp) = (given, loop, lookUp)
        latest = given.map { seed in
            seed.isNumeric
                ? Resolved(given: seed, addresses: [seed])
                : Resolved(given: seed.remarking("the DNS server has not responded"), addresses: [])
        }
    }

    func resolve(isCalm: Bool, then use: @escaping ([Resolved]) -> Void) {
        let isFresh = isCalm && lookedUp.map { .now() < $0 + Self.calmLifetime } == true
        guard !isFresh, !given.allSatisfy(\.isNumeric) else { return use(latest) }
        let done = loop.makePromise(of: Void.self)
        (underWay ?? beginLookingUp()).whenComplete { _ in done.succeed() }
        loop.scheduleTask(in: Self.patience) { done.succeed() }
        done.futureResult.assumeIsolated().whenSuccess { [self] in use(latest) }
    }

    private func beginLookingUp() -> EventLoopFuture<Void> {
        let answers = NIOThreadPool.singleton.runIfActive(eventLoop: loop) { [given, lookUp] in
            given.map { $0.isNumeric ? Resolved(given: $0, addresses: [$0]) : lookUp($0) }
        }
        let taken = answers.assumeIsolated().map { [self] in
            (latest, lookedUp, underWay) = ($0, .now(), nil)
        }.nonisolated()
        underWay = taken
        return taken
    }

    static func lookUp(_ seed: HostAddress) -> Resolved {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        let code = getaddrinfo(seed.host, nil, &hints, &list)
        guard code == 0, let first = list else {
            let reason = String(cString: gai_strerror(code))
            return Resolved(given: seed.remarking("the name does not resolve: \(reason)"), addresses: [])
        }
        defer { freeaddrinfo(list) }
        var hosts: Set<String> = []
        for entry in sequence(first: first, next: \.pointee.ai_next) {
            var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
            let (address, length) = (entry.pointee.ai_addr, entry.pointee.ai_addrlen)
            if getnameinfo(address, length, &text, socklen_t(text.count), nil, 0, NI_NUMERICHOST) == 0 {
                hosts.insert(String(decoding: text.prefix { $0 != 0 }.map(UInt8.init), as: UTF8.self))
            }
        }
        return Resolved(given: seed, addresses: hosts.sorted().map { HostAddress($0, seed.port) })
    }
}

extension HostAddress {
    var isNumeric: Bool { (try? SocketAddress(ipAddress: host, port: port)) != nil }
}

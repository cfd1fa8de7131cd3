import Automata
import NIOCore
import Synchronization

/// Carries a request of the admin API to another member, so that one member can report on all of them.
///
/// Each request has a peer connection of its own: the greeting, its answer, one request and one response. The runtime
/// does not read either of those.
package final class AdminRelay: Sendable {
    package typealias Handler = @Sendable (_ request: [UInt8]) async -> [UInt8]

    static let requestBytesLimit: Int = 512 << 10
    static let responseBytesLimit: Int = 32 << 20

    private let handler: Mutex<Handler?> = Mutex(nil)

    /// Until this is called, and after it is called with nil, requests of other members are refused.
    package func serve(_ handler: Handler?) { self.handler.withLock { $0 = handler } }

    func receive(_ request: [UInt8], on channel: any Channel) {
        guard let handler: Handler = handler.withLock({ $0 }) else { return channel.close(promise: nil) }
        Task {
            let response: [UInt8] = await handler(request)
            let frame: [UInt8] = PeerFrame.encoded(.adminResponse) { $0 += response }
            try? await channel.writeAndFlush(ByteBuffer(bytes: frame))
            try? await channel.close()
        }
    }
}

extension PeerNetwork {
    func relay(_ request: [UInt8], to member: ProcessID, within time: TimeAmount) async throws -> [UInt8] {
        guard let link: PeerLink = link(to: member), link.isConnected, let route: PeerRoute = link.route
        else {
            let cause: String = self.link(to: member)?.failure.map { " (\($0))" } ?? ""
            throw ServerError(.failed, "there is no peer connection to it" + cause)
        }
        let version: UInt16 = link.welcome?.version ?? 0
        // Release 0.5 allows no frame between this greeting and the request.
        let greeting = PeerGreeting(
            purpose: .administration, clusterID: clusterID, sender: own, receiver: member,
            formation: formation.known?.nonce ?? 0,
            key: version >= PeerGreeting.dialbackVersion ? keys.own(for: member) : nil)
        do {
            return try await loop.flatSubmit { [self] in
                PeerInquiry.administer(route, greeting, request, by: encryption, on: loop, within: time)
            }.get()
        } catch { throw ServerError(.failed, reason(of: error)) }
    }
}

import NIOCore

/// Limits the connections that the peer port has accepted. Used on the peers' event loop only.
///
/// A member identifies itself within a round trip or a TLS handshake, and its connection is never closed for
/// a newcomer after that. At the limit, the oldest unidentified connection of the address that has most of
/// them makes way, so a flood can neither use up descriptors nor lock members out.
final class PeerAdmission: @unchecked Sendable {
    /// The first handler of an accepted connection. Closing from it skips the TLS shutdown, which would keep
    /// the descriptor while it waits for the other side.
    private final class Slot: ChannelOutboundHandler {
        typealias OutboundIn = NIOAny

        let address: String
        var isIdentified: Bool = false
        private(set) var context: ChannelHandlerContext?

        init(address: String) { self.address = address }

        func handlerAdded(context: ChannelHandlerContext) { self.context = context }
        func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }
    }

    private let limit: PeerConnectionLimit?
    /// Oldest first. Closed connections stay until the next one is accepted.
    private var slots: [Slot] = []

    /// Without a limit every connection is admitted.
    init(_ limit: PeerConnectionLimit?) { self.limit = limit }

    /// Calls `addHandlers` for an accepted connection, or closes it.
    func admit(_ channel: any Channel, addHandlers: () throws -> Void) throws {
        guard let limit else { return try addHandlers() }
        let slot = Slot(address: channel.remoteAddress?.ipAddress ?? "an unknown address")
        slots.removeAll { $0.context == nil }
        if slots.count >= limit.connections {
            guard let victim = victim() else {
                limit.record("refused a connection from \(slot.address)")
                return channel.close(promise: nil)
            }
            limit.record("closed an unidentified connection from \(victim.address)")
            slots.removeAll { $0 === victim }
            victim.context?.close(promise: nil)
        }
        try addHandlers()
        try channel.pipeline.syncOperations.addHandler(slot, position: .first)
        slots.append(slot)
    }

    private func victim() -> Slot? {
        let strangers = slots.filter { !$0.isIdentified }
        let counts = Dictionary(strangers.map { ($0.address, 1) }, uniquingKeysWith: +)
        let most = counts.values.max()
        return strangers.first { counts[$0.address] == most }
    }

    /// The connection's greeting has shown that it comes from a member.
    static func identify(_ channel: any Channel) {
        (try? channel.pipeline.syncOperations.handler(type: Slot.self))?.isIdentified = true
    }
}

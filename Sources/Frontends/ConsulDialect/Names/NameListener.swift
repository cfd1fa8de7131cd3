import Listening
import NIOCore
import NIOPosix

/// Where questions about names come in, in packets and over connections.
package struct NameListener {
    private let packets: [any Channel]
    package let connections: ClientListener

    /// Takes all addresses or none; throws `ClientListener.ListenError`. Connections are taken from `open` on.
    package static func listen(
        on addresses: [SocketAddress], _ loops: any EventLoopGroup, _ source: @escaping NameSource
    ) async throws -> NameListener {
        let bootstrap = DatagramBootstrap(group: loops)
            .channelOption(.socketOption(.so_reuseaddr), value: 1)
            // Without it the rest of a longer question is lost.
            .channelOption(.recvAllocator, value: FixedSizeRecvByteBufferAllocator(capacity: 4096))
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(
                        NamePacketHandler(source))
                }
            }
        var options = ClientListener.Options()
        options.acceptsAtOnce = false
        let connections = try await ClientListener.bind(to: addresses, group: loops, options: options) {
            try $0.pipeline.syncOperations.addHandler(NameStreamHandler(source))
        }
        var packets: [any Channel] = []
        for address in addresses {
            do { packets.append(try await bootstrap.bind(to: address).get()) } catch {
                for channel in packets { try? await channel.close() }
                await connections.stop(grace: .zero)
                throw ClientListener.ListenError(address: address, cause: error)
            }
        }
        return NameListener(packets: packets, connections: connections)
    }

    package var localAddresses: [SocketAddress] { connections.localAddresses }

    package func open() async throws { try await connections.accept() }

    package func close() async {
        for channel in packets { try? await channel.close() }
        await connections.stop(grace: .zero)
    }
}

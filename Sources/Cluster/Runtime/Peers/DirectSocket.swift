import Glibc
import NIOCore
import Synchronization

/// Lets any thread write to the socket of an unencrypted channel, which saves waking the channel's event loop.
///
/// It has a file descriptor of its own, because the channel may close its descriptor at any time and the number may then be
/// reused. The socket stays open until this object is released.
final class DirectSocket: Sendable {
    private let descriptor: Int32
    private let channelWrites: Atomic<Int> = Atomic(0)

    /// Call it on the channel's event loop. Nil if the channel has no socket, or the process no free descriptor.
    init?(_ channel: any Channel) {
        let copy: Int32? = try? channel.pipeline.syncOperations.withUnsafeTransportIfAvailable(
            of: NIOBSDSocket.Handle.self
        ) { fcntl($0, F_DUPFD_CLOEXEC, 0) }
        guard let copy, copy >= 0 else { return nil }
        descriptor = copy
    }

    deinit { close(descriptor) }

    /// Until the matching `endChannelWrite`, `write` takes nothing, because its bytes could land inside the channel's.
    func beginChannelWrite() { channelWrites.add(1, ordering: .relaxed) }

    func endChannelWrite() { channelWrites.subtract(1, ordering: .releasing) }

    /// Writes as much as the socket takes at once, and returns how much that was. An error counts as nothing written: the
    /// caller passes the rest to the channel, which handles the error.
    func write(_ bytes: UnsafeRawBufferPointer) -> Int {
        guard channelWrites.load(ordering: .acquiring) == 0 else { return 0 }
        return max(0, send(descriptor, bytes.baseAddress, bytes.count, Int32(MSG_DONTWAIT | MSG_NOSIGNAL)))
    }
}

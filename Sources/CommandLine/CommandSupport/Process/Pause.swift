import NIOCore
import NIOPosix

/// Blocks the calling thread, which must not be that of an event loop.
package func pause(_ amount: TimeAmount) {
    try? MultiThreadedEventLoopGroup.singleton.any().scheduleTask(in: amount) {}.futureResult.wait()
}

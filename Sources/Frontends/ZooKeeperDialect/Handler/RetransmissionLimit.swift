import Automata
import Listening
import NIOCore

/// Keeps a connection's `TCP_USER_TIMEOUT` at `SessionConfirmation.deliveryTime`, so that no message arrives late.
///
/// The kernel applies the same timeout to a client that is alive but reads slowly. The limit is therefore lifted while the
/// client's receive window holds the output up.
struct RetransmissionLimit {
    /// The limit is rounded down to a multiple of this, so that a busy connection rarely has to set it.
    private static let stepMilliseconds: Int = 250

    /// What the kernel has been told; 0 for no limit.
    private var milliseconds: Int = 0
    private var isLifted: Bool = false
    /// The kernel may have sent everything while the channel has more for it, so it takes two checks to know that all has left.
    private var checksLeft: Int = 0

    /// - Parameter time: nil if the client does not rely on a session.
    mutating func willSend(within time: TimeSpan?, on channel: any Channel) {
        checksLeft = 2
        if !isLifted { set(time, on: channel) }
    }

    /// Call it every `QuorumMonitor.tickInterval`, which is shorter than the kernel's patience with a closed window.
    mutating func check(_ channel: any Channel, time: @autoclosure () -> TimeSpan?) {
        guard checksLeft > 0 else { return }
        let output: KernelOutput = channel.kernelOutput
        checksLeft = output.hasUnsent ? 2 : checksLeft - 1
        if output.hasUnsent, !output.hasUnacknowledged {
            isLifted = true
            set(nil, on: channel)
        } else if isLifted, checksLeft == 0 || channel.isRetransmitting {
            restore(time(), on: channel)
        }
    }

    mutating func restore(_ time: TimeSpan?, on channel: any Channel) {
        isLifted = false
        set(time, on: channel)
    }

    private mutating func set(_ time: TimeSpan?, on channel: any Channel) {
        let exact: Int = time.map { max(1, Int(Int32(clamping: $0.nanoseconds / 1_000_000))) } ?? 0
        let wanted: Int = exact < Self.stepMilliseconds ? exact : exact - exact % Self.stepMilliseconds
        guard wanted != milliseconds else { return }
        milliseconds = wanted
        channel.limitRetransmissions(milliseconds: wanted)
    }
}

import Automata
import GroupCommunication
import NIOCore

/// Messages and calls to single members, until each has arrived or is answered.
///
/// Lives on the host's event loop.
final class PostDesk {
    /// Bytes of letters that are on their way.
    private static let limit = 32 << 20

    private struct Awaited {
        let receiver: ProcessID
        let name: String
        let promise: EventLoopPromise<Payload>
        let timer: Scheduled<Void>
    }

    private let process: HostedProcess<LastingMember>
    private var awaited: [UInt64: Awaited] = [:]

    init(_ process: HostedProcess<LastingMember>) { self.process = process }

    /// Fulfilled with the answer to a call, and with nothing when a message has arrived.
    func post(_ letter: Letter, to receiver: ProcessID, within limit: Duration) -> EventLoopFuture<Payload> {
        let (loop, ticket) = (process.host.loop, letter.ticket)
        let name = process.host.name(of: receiver) ?? "\(receiver)"
        guard let member = process.process else { return loop.makeFailedFuture(HostError.hasStopped) }
        guard member.view?.contains(receiver) == true else {
            return loop.makeFailedFuture(
                GroupError(.gone, "\(name) is not in this process's current view"))
        }
        guard member.letterBytes < Self.limit else {
            return loop.makeFailedFuture(
                GroupError(.busy, "more than \(Self.limit >> 20) MiB of direct messages are in flight"))
        }
        let promise = loop.makePromise(of: Payload.self)
        let timer = loop.assumeIsolated().scheduleTask(in: TimeAmount(limit)) { [weak self] () -> Void in
            self?.end(ticket, .failure(GroupError(.timedOut, "\(name) did not respond within \(limit)")))
        }
        awaited[ticket] = Awaited(receiver: receiver, name: name, promise: promise, timer: timer)
        process.step(.requested(.post(letter, to: receiver)))
        return promise.futureResult
    }

    func end(_ ticket: UInt64, _ result: Result<Payload, any Error>) {
        guard let one = awaited.removeValue(forKey: ticket) else { return }
        one.timer.cancel()
        one.promise.completeWith(result)
    }

    /// An answer, or a refusal.
    func onReply(_ letter: Letter, from sender: ProcessID) {
        guard let one = awaited[letter.ticket], one.receiver == sender else { return }
        let refusal = GroupError(.unanswered, "\(one.name) declined the call")
        end(letter.ticket, letter.kind == .answer ? .success(letter.payload) : .failure(refusal))
    }

    func keepOnly(_ members: [ProcessID]) {
        for (ticket, one) in awaited where !members.contains(one.receiver) {
            end(
                ticket,
                .failure(GroupError(.gone, "\(one.name) is no longer in this process's view")))
        }
    }
}

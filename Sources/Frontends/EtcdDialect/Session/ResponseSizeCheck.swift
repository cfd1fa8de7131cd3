import Coordination
import NIOCore

// A committed write cannot be taken back when its response turns out to be too large, so it has a precondition. The member
// measures the response on its own store first, which spares the other members that work if the write is refused.
extension UnaryCall {
    /// Up to this many values of the usual largest size fit into a response.
    private static let uncheckedResults: Int = 32

    func submit(ifResponseFits command: KeyValueCommand) throws(EtcdFault) {
        let transaction: KeyValueTransaction = command.asTransaction
        guard transaction.maxResults > Self.uncheckedResults else { return submit(command) }
        // A client without permission gets the usual error, and learns nothing about sizes.
        do { _ = try endpoint.judge(credential) { try $0.allow(transaction, in: $1) } } catch {
            return submit(command)
        }
        let service: any CoordinationService = endpoint.service
        if let fits: Bool = service.responseFits(command, within: WorkAllowance(units: 256)) {
            guard fits else { throw .writeResponseTooLarge }
            return submit(command, requiring: [.responseFits])
        }
        let kept = NIOLoopBound(self, eventLoop: endpoint.eventLoop)
        endpoint.server.reads.submit(for: connection, deliveringTo: kept.eventLoop) {
            let fits: Bool = service.responseFits(command, within: nil) != false
            kept.eventLoop.execute {
                let call: UnaryCall = kept.value
                guard !call.isOver else { return }
                if fits {
                    call.submit(command, requiring: [.responseFits])
                } else {
                    call.fail(.writeResponseTooLarge)
                }
                call.endpoint.flush()
            }
        }
    }
}

extension CoordinationService {
    /// Nil if the allowance is too small to tell. Other errors are left for the command to report.
    fileprivate func responseFits(_ command: KeyValueCommand, within allowance: WorkAllowance?) -> Bool? {
        do { return try read { try KeyValueReader($0, within: allowance).responseFits(command) } } catch {
            return error is WorkAllowance.Spent ? nil : true
        }
    }
}

import Coordination

// These errors use RESOURCE_EXHAUSTED, as gRPC does for an oversized message. etcd's clients do not retry a
// write after that status.
extension EtcdFault {
    private static var exceedsLimit: String {
        "exceeds the limit of \(ResponseBudget.defaultLimitBytes >> 20) MiB"
    }

    static var readResponseTooLarge: EtcdFault {
        EtcdFault(
            .resourceExhausted,
            "etcdserver: the response of the read-only transaction \(exceedsLimit); "
                + "set a limit on its ranges or send them as separate range requests")
    }

    static var writeResponseTooLarge: EtcdFault {
        EtcdFault(
            .resourceExhausted,
            "etcdserver: the request was not applied, because its response \(exceedsLimit); "
                + "read the keys with range requests, and leave out prev_kv")
    }

    /// Tells the client that its write took effect although the response cannot be sent.
    init(responseTooLargeAfter applied: KeyValueOutcome) {
        let effect: String =
            switch applied {
            case .transaction(let outcome, let revision):
                "the transaction was applied (succeeded: \(outcome.succeeded), revision: \(revision))"
            case .deleted(let count, _, let revision):
                "the deletion was applied (deleted: \(count), revision: \(revision))"
            default: "the request was applied"
            }
        self.init(
            .resourceExhausted,
            "etcdserver: \(effect), but its response \(Self.exceedsLimit); "
                + "do not repeat the write, and read the keys with range requests")
    }
}

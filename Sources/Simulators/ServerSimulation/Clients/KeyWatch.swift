/// What one watcher has seen of a key.
@Simulated final class KeyWatch {
    let key: String = Workload.key
    let client: ClientProcess
    let checker: ListChecker
    private(set) var value: String = ""
    /// The revision after which an etcd watch resumes. Nil if the watcher must read the key first.
    var revision: UInt64?
    /// Whether a recovery may have lost `value`. The watcher's next read may then go back, but an event may not.
    var mayBeAhead: Bool = false

    init(_ client: ClientProcess, _ checker: ListChecker) { (self.client, self.checker) = (client, checker) }

    /// Continues where the watcher of a stopped process was, as a client does that outlives the servers.
    func resume(after earlier: KeyWatch) {
        (value, revision, mayBeAhead) = (earlier.value, earlier.revision, earlier.mayBeAhead)
    }

    /// A read may skip changes, but must not go back.
    func onValue(_ next: String) {
        World.trace("\(client.name) reads a value that ends in \(next.suffix(12))")
        checker.onSeen(next, atLeast: mayBeAhead ? "" : value)
        (value, mayBeAhead) = (next, false)
    }

    func onEvent(_ next: String) {
        World.trace("\(client.name) gets an event that ends in \(next.suffix(12))")
        checker.onEvent(next, after: value)
        value = next
    }
}

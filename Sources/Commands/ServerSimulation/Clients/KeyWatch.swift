/// What one watcher has seen of a key.
@Simulated final class KeyWatch {
    let key: String = Workload.key
    let client: ClientProcess
    let checker: ListChecker
    private(set) var value: String = ""

    init(_ client: ClientProcess, _ checker: ListChecker) { (self.client, self.checker) = (client, checker) }

    /// A read may skip changes, but must not go back.
    func onValue(_ next: String) {
        World.trace("\(client.name) reads a value that ends in \(next.suffix(12))")
        checker.onSeen(next, atLeast: value)
        value = next
    }

    func onEvent(_ next: String) {
        World.trace("\(client.name) gets an event that ends in \(next.suffix(12))")
        checker.onEvent(next, after: value)
        value = next
    }
}

import NIOCore

/// Carries single attempts of gRPC calls. `Transport` uses sockets, and `SynodTesting` stays in the process.
package protocol CallTransport: AnyObject, Sendable {
    func attempt(_ head: CallHead, _ request: [UInt8], until deadline: NIODeadline)
        async throws(AttemptFailure) -> [UInt8]
    func openStream(_ head: CallHead, first message: [UInt8]) -> any CallStream
    /// Sends new calls to this endpoint, for as long as it responds.
    func turn(to endpoint: String)
    func close()
}

/// A call with messages in both directions. One task at a time reads it, and any may send. Releasing it cancels it.
package protocol CallStream: AnyObject, Sendable {
    func send(_ message: [UInt8])
    func cancel()
    /// Ends the stream because its server does not respond, and sends the next calls to another.
    func giveUp(_ reason: String)
    /// All messages that have arrived, at least one. A stream that has ended throws, whatever its status.
    func next() async throws(AttemptFailure) -> [[UInt8]]
}

/// What replaces the network and the clock in a test.
package protocol ClientEnvironment: Sendable {
    var clock: any ClientClock { get }
    func makeTransport() -> any CallTransport
}

extension ClientSettings {
    var clock: any ClientClock { environment?.clock ?? SystemClock() }

    /// That of a call which begins now.
    var deadline: NIODeadline { Deadline.current ?? .now() + TimeAmount(bounding: timeout) }

    package func makeTransport(defaultPort: Int) throws(ClientError) -> any CallTransport {
        guard maxConcurrentCalls > 0 else {
            throw ClientError(.invalid, "`maxConcurrentCalls` must be at least 1, not \(maxConcurrentCalls)")
        }
        if let environment { return environment.makeTransport() }
        return Transport(to: try ServerAddress.all(of: self, defaultPort: defaultPort), self)
    }
}

import NIOCore
import NIOPosix

/// Why an authentication has failed, or cannot be set up. It contains no secret.
package struct SASLFailure: Error, CustomStringConvertible, Equatable {
    package let description: String

    /// The other side chooses parts of the text, so this limits its length and replaces control characters.
    package init(_ text: String) {
        description = String(
            String.UnicodeScalarView(
                text.unicodeScalars.prefix(1000).map { $0.properties.generalCategory == .control ? "?" : $0 })
        )
    }
}

enum SASLStep: Sendable {
    case challenge([UInt8])
    /// `proof` authenticates the server, if the mechanism ends with one.
    case accepted(name: String, proof: [UInt8]?)
}

/// The server's side of one exchange. Calls may block, and must not overlap.
protocol SASLServer: AnyObject, Sendable {
    func step(_ token: [UInt8]) throws -> SASLStep
}

/// The client's side of one exchange. Calls may block, and must not overlap.
protocol SASLClient: AnyObject, Sendable {
    /// The first challenge is empty.
    func respond(to challenge: [UInt8]) throws -> [UInt8]
    /// Throws unless the server has proved its own identity.
    func finish(proof: [UInt8]) throws
    /// Returns the likely cause of the server's refusal. It does not block.
    func onRejected() -> String
}

enum SASLMechanism {
    /// Twice the largest ticket of Active Directory.
    static let maxTokenBytes: Int = 128 << 10

    // The pools are separate, so that neither a silent KDC or DNS server nor a flood of clients delays the others.
    static let clientThreads: NIOThreadPool = startThreads()
    static let incomingPeerThreads: NIOThreadPool = startThreads()
    static let outgoingPeerThreads: NIOThreadPool = startThreads()

    private static func startThreads() -> NIOThreadPool {
        let pool = NIOThreadPool(numberOfThreads: 2)
        pool.start()
        return pool
    }
}

extension NIOThreadPool {
    /// Runs `work` on a thread, and `then` on the channel's event loop, from which this must be called. Work for a closed
    /// channel is skipped, so that attempts which have timed out do not delay new ones.
    func run<Value: Sendable>(
        whileActive channel: any Channel, _ work: @escaping @Sendable () throws -> Value,
        then: @escaping (Result<Value, any Error>) -> Void
    ) {
        let completion = NIOLoopBound(then, eventLoop: channel.eventLoop)
        submit { _ in
            guard channel.isActive else { return }
            let result = Result(catching: work)
            // The event loop of a closed channel may have shut down.
            if channel.isActive { channel.eventLoop.execute { completion.value(result) } }
        }
    }
}

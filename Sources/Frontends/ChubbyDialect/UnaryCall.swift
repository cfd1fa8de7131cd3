import ChubbyProtocol
import Coordination
import ProtobufWire

/// What a path of a request with one answer stands for.
enum UnaryRoute {
    case method(CellMethod)
    case keepAlive

    private static let all = Dictionary(
        uniqueKeysWithValues: CellMethod.allCases.map { ($0.path, UnaryRoute.method($0)) } + [
            (CellMethod.keepAlivePath, .keepAlive)
        ])

    init?(path: String) {
        guard let route = Self.all[path] else { return nil }
        self = route
    }
}

/// A request and its one answer, over gRPC or as JSON.
final class UnaryCall {
    enum Body {
        case bytes([UInt8])
        case json(String)

        func message<Message: CodedMessage>() throws(MalformedMessage) -> Message {
            switch self {
            case .bytes(let bytes): try Message(decoding: bytes[...])
            case .json(let text): try Message(json: text)
            }
        }
    }

    typealias Response = LargeResponseQueue.Response

    private let route: UnaryRoute
    private let certified: String?
    private let client: ClientLabel
    private let desk: CellDesk
    private let largeResponses: LargeResponseQueue
    private var number: UInt64?
    private var held: HeldKeepAlive?
    /// Whether the client has read the response or cancelled the call.
    private(set) var isClosed: Bool = false

    init(
        _ route: UnaryRoute, certified: String?, from client: ClientLabel, at desk: CellDesk,
        largeResponses: LargeResponseQueue
    ) {
        self.client = client
        (self.route, self.certified, self.desk, self.largeResponses) = (
            route, certified, desk, largeResponses
        )
    }

    /// `answer` receives the response in the encoding of `body`. The receiver calls `close` after sending it.
    func begin(_ body: Body, answer: @escaping (Response) -> Void) {
        let isJSON = if case .json = body { true } else { false }
        do throws(MalformedMessage) {
            switch route {
            case .method(let method):
                number = desk.call(method, try body.message(), from: client) {
                    self.respond($0, asJSON: isJSON, answer)
                }
            case .keepAlive:
                held = HeldKeepAlive(try body.message(), certified: certified, at: desk) {
                    answer(Self.encode($0, asJSON: isJSON))
                }
            }
        } catch {
            answer(.failure(CellRefusal(.invalid, error.description)))
        }
    }

    private func respond(_ reply: BackendReply, asJSON isJSON: Bool, _ answer: @escaping (Response) -> Void) {
        switch reply {
        case .deferred(let read):
            largeResponses.add(for: self, build: { Self.encode(read(), asJSON: isJSON) }, send: answer)
        // A proxy's listings and the list of sessions are already in memory, but encoding them takes long.
        case .ready(.success(let message))
        where message.children.count + message.sessions.count > DirectoryListing.entriesPerStep:
            largeResponses.add(
                for: self, build: { Self.encode(.success(message), asJSON: isJSON) }, send: answer)
        case .ready(let result): answer(Self.encode(result, asJSON: isJSON))
        }
    }

    private static func encode(_ result: Result<some CodedMessage, CellRefusal>, asJSON isJSON: Bool)
        -> Response
    {
        result.map { isJSON ? Array(($0.json + "\n").utf8) : $0.encoded }
    }

    /// Lets the connection's next large response be built.
    func close() {
        isClosed = true
        largeResponses.advance()
    }

    func cancel() {
        held?.cancel()
        if let number, case .method(let method) = route { desk.cancel(number, of: method) }
        close()
    }
}

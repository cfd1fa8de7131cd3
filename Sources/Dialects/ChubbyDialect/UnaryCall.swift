import ChubbyProtocol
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

    private let route: UnaryRoute
    private let certified: String?
    private let desk: CellDesk
    private var number: UInt64?
    private var held: HeldKeepAlive?

    init(_ route: UnaryRoute, certified: String?, at desk: CellDesk) {
        (self.route, self.certified, self.desk) = (route, certified, desk)
    }

    func begin(_ body: Body, answer: @escaping (Result<any CodedMessage, CellRefusal>) -> Void) {
        do throws(MalformedMessage) {
            switch route {
            case .method(let method): number = desk.call(method, try body.message()) { answer($0.map { $0 }) }
            case .keepAlive:
                held = HeldKeepAlive(try body.message(), certified: certified, at: desk) {
                    answer($0.map { $0 })
                }
            }
        } catch {
            answer(.failure(CellRefusal(.invalid, error.description)))
        }
    }

    func cancel() {
        held?.cancel()
        if let number, case .method(let method) = route { desk.cancel(number, of: method) }
    }
}

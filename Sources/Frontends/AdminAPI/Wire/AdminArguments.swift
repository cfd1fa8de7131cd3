import Coordination
import Endpoints
import HTTP

/// The query parameters of one request.
struct AdminArguments: Sendable {
    private let query: QueryParameters
    /// Who makes the request, for the change history.
    var client: ClientLabel = ClientOrigin.unknown.label
    var clientAddress: String = ""
    var isFromLocalSocket: Bool = false
    var body: [UInt8] = []
    /// What a standby cluster has presented.
    var standbySecret: String = ""

    /// Throws for a parameter that the route does not take or that is repeated.
    init(uri: String, allowing names: [String]) throws(AdminFailure) {
        query = QueryParameters(uri: uri)
        var seen: Set<String> = []
        for (name, _) in query.pairs where !names.contains(name) || !seen.insert(name).inserted {
            let expected: String = names.isEmpty ? "none" : names.joined(separator: ", ")
            throw .invalid(
                "unknown or repeated parameter \(AuditEvent.quoted(name)); this route takes \(expected)")
        }
    }

    /// For the audit log.
    var summary: String { query.pairs.map { " \($0.name)=\(AuditEvent.quoted($0.value))" }.joined() }

    subscript(name: String) -> String? { query.values(name).first }

    func required(_ name: String) throws(AdminFailure) -> String {
        guard let value: String = self[name], !value.isEmpty else {
            throw .invalid("the parameter \(name) is required")
        }
        return value
    }

    func integer(_ name: String, in range: ClosedRange<Int>) throws(AdminFailure) -> Int? {
        guard let text: String = self[name] else { return nil }
        guard let value = Int(text), range.contains(value) else {
            throw .invalid("\(name) must be a number from \(range.lowerBound) to \(range.upperBound)")
        }
        return value
    }

    func flag(_ name: String) throws(AdminFailure) -> Bool {
        guard let value = Bool(self[name] ?? "false") else {
            throw .invalid("\(name) must be true or false")
        }
        return value
    }
}

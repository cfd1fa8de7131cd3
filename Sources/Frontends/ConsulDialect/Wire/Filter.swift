/// What a client wants to see of a list, as in `Meta.rack == "1" and "v1" in ServiceTags`.
indirect enum Filter: Sendable {
    case matches(FilterMatch)
    case not(Filter)
    case all([Filter])
    case any([Filter])

    struct Fault: Error { let text: String }

    /// - Parameter schema: the fields of an element, in the form that `FilterSchema` describes.
    init(_ text: String, of schema: JSONValue) throws(Fault) {
        var parser = FilterParser(text, schema: schema)
        self = try parser.whole()
    }

    /// The first part of each selector.
    var fields: [String] {
        switch self {
        case .not(let filter): filter.fields
        case .all(let filters), .any(let filters): filters.flatMap(\.fields)
        case .matches(let match): match.field.map { [$0] } ?? []
        }
    }

    /// Evaluates the filter without a limit. Use `RequestFilter` for a filter that a client has sent.
    func takes(_ element: JSONValue) -> Bool { (try? takes(element, within: .unlimited)) ?? false }

    func takes(_ element: JSONValue, within budget: RequestBudget) throws -> Bool {
        switch self {
        case .not(let filter): return try !filter.takes(element, within: budget)
        case .all(let filters): return try filters.allSatisfy { try $0.takes(element, within: budget) }
        case .any(let filters): return try filters.contains { try $0.takes(element, within: budget) }
        case .matches(let match): return try match.holds(for: element, budget)
        }
    }
}

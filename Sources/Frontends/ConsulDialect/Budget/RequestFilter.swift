/// The `filter` parameter of a request. It charges its evaluation to the request's budget.
struct RequestFilter: Sendable {
    /// Nil if the request has no filter.
    let expression: Filter?
    /// The fields of an element that the filter looks at.
    let fields: [String]

    init(expression: Filter?) {
        self.expression = expression
        fields = expression?.fields.distinctByBytes() ?? []
    }

    func takes(_ element: @autoclosure () throws -> JSONValue, in reader: SeenCatalog) throws -> Bool {
        try expression?.takes(element(), within: reader.budget) ?? true
    }

    func select(_ elements: [JSONValue], in reader: SeenCatalog) throws -> [JSONValue] {
        expression == nil ? elements : try elements.filter { try takes($0, in: reader) }
    }
}

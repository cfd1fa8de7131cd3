import CommandSupport

/// The flags that were given to `synod admin` or `synod migrate`.
package struct AdminFlags: FlagSource {
    private var values: [String: String]

    init(_ values: [String: String]) { self.values = values }

    /// In alphabetical order.
    package var names: [String] { values.keys.sorted() }

    package subscript(flag: String) -> String? {
        get { values[flag] }
        set { values[flag] = newValue }
    }

    package func text(_ flag: String) -> String? { values[flag] }

    /// The named flags as parameters of a request.
    func parameters(_ names: [String]) -> [String: String] { values.filter { names.contains($0.key) } }
}

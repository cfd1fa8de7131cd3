import TextForms

/// What objects hold before the first operation. It is read as the values of a history are, so that `[1, 2]`
/// is `[1 2]`.
struct InitialValue {
    private var form = Form.none

    init() {}

    /// Throws `HistoryError` where the text is not one value.
    init(_ text: String) throws {
        var reader = FormReader(text)
        let first: Form?
        do { first = try reader.form() } catch let error as FormError {
            throw HistoryError(line: nil, "\(text) is no value: \(error.message)")
        }
        reader.skipBlanks()
        guard let first, reader.isAtEnd else {
            throw HistoryError(line: nil, "\"\(text)\" is not one value; a text with blanks stands in quotes")
        }
        form = first
    }

    var text: String? { form.text }

    /// Nil where it is no map.
    var entries: [String: String]? {
        form.entries.map { entries in
            Dictionary(entries.compactMap { key, value in value.map { (key, $0) } }) { _, last in last }
        }
    }

    /// One object without a key may hold a map.
    func value(of key: String?) -> String? {
        guard let key, let entries = form.entries else { return text }
        return entries.last { $0.key == key }?.value
    }
}

extension Form {
    /// Of a map; nil for anything else.
    var entries: [(key: String, value: String?)]? {
        guard case .map(let parts) = self else { return nil }
        return stride(from: 0, to: parts.count - 1, by: 2).map {
            (parts[$0].text ?? "nil", parts[$0 + 1].text)
        }
    }
}

import ConsulDialect

extension JSONValue {
    var elements: [JSONValue] { if case .list(let values) = self { values } else { [] } }
    var fields: [Member] { if case .members(let members) = self { members } else { [] } }
    var string: String { if case .text(let text) = self { text } else { "" } }

    /// Of two fields with one name, readers take the later.
    func adding(_ more: KeyValuePairs<String, JSONValue>) -> JSONValue {
        .members(fields + Self.object(more).fields)
    }

    init(response bytes: [UInt8]) throws(RPCFailure) {
        do { self = try JSONReader.value(in: bytes) } catch {
            throw RPCFailure("cannot convert the response: \(error)")
        }
    }

    /// Parses a list that the server has written, one element at a time. As one value it would take ten times its size.
    static func visitElements(of list: [UInt8], _ visit: (JSONValue) -> Void) throws(RPCFailure) {
        var (start, index, depth, isInString): (Int, Int, Int, Bool) = (1, 1, 0, false)
        while index < list.count {
            switch (Unicode.Scalar(list[index]), isInString) {
            case ("\\", true): index += 1
            case ("\"", _): isInString.toggle()
            case (",", false) where depth == 0, ("]", false) where depth == 0:
                if start < index { visit(try JSONValue(response: Array(list[start..<index]))) }
                start = index + 1
            case ("{", false), ("[", false): depth += 1
            case ("}", false), ("]", false): depth -= 1
            default: break
            }
            index += 1
        }
    }
}

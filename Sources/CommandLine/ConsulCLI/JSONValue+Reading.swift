import CommandSupport
import ConsulDialect
import TextForms

// What a server has answered, read by whoever prints it.
extension JSONValue {
    /// The text or the number of a member; empty where there is none.
    package func string(_ name: String) -> String {
        switch self[name] {
        case .text(let text)?, .number(let text)?: text
        case .flag(let flag)?: "\(flag)"
        default: ""
        }
    }

    package var elements: [JSONValue] { if case .list(let elements) = self { elements } else { [] } }
    package var fields: [Member] { if case .members(let members) = self { members } else { [] } }

    /// The content of a key, from what the server tells of it.
    func decodedValue() throws(UsageError) -> [UInt8] {
        do { return try Base64.decode(string("Value")) } catch {
            throw UsageError(message: "the value of \(string("Key")) is no base64")
        }
    }

    /// The text that this is.
    package var word: String { if case .text(let text) = self { text } else { "" } }
}

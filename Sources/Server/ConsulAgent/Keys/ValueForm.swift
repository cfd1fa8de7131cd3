import TextForms

/// The form that the value of a configuration key must have.
enum ValueForm: Sendable {
    case bool, integer, number, textList
    /// An integer that is not negative.
    case count
    /// A string that is empty or passes the test. `name` completes the words "expected …".
    case string(name: String, accepts: @Sendable (String) -> Bool)
    /// A block whose keys the operator chooses.
    indirect case map(of: ValueForm)
    /// One block or a list of blocks, whose contents are not checked here.
    case block
    /// One block or a list of blocks with the fields of a definition.
    case definition(DefinitionKind)

    static let text: ValueForm = .string(name: "a string") { _ in true }

    static let duration: ValueForm = .string(name: #"a duration such as "10s""#) {
        GoDuration.nanoseconds($0) != nil
    }

    static let encryptionKey: ValueForm = .string(name: "16, 24 or 32 bytes in base64") {
        [16, 24, 32].contains((try? Base64.decode($0))?.count ?? 0)
    }

    static let uuid: ValueForm = .string(name: "a UUID") { (text: String) -> Bool in
        text.split(separator: "-", omittingEmptySubsequences: false).map(\.count) == [8, 4, 4, 4, 12]
            && text.allSatisfy { $0 == "-" || $0.isASCII && $0.isHexDigit }
    }

    static let datacenter: ValueForm = .string(name: "a name of letters, digits, hyphens and underscores") {
        $0.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-" || $0 == "_") }
    }

    static func choice(_ allowed: String..., ignoresCase: Bool = false) -> ValueForm {
        .string(name: "one of \(allowed.joined(separator: ", "))") {
            allowed.contains(ignoresCase ? $0.lowercased() : $0)
        }
    }

    /// What messages and the reference page call the form.
    var name: String {
        switch self {
        case .bool: "true or false"
        case .integer: "an integer"
        case .count: "an integer of 0 or more"
        case .number: "a number"
        case .textList: "a list of strings"
        case .string(let name, _): name
        case .map(let inner): "a block in which each value is \(inner.name)"
        case .block, .definition: "a block"
        }
    }
}

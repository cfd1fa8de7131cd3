import CommandSupport

/// Evaluates the address templates of HashiCorp's go-sockaddr, such as `{{ GetInterfaceIP "eth0" }}`.
///
/// It supports pipelines of the selecting functions. Of Go's control structures it has only `range`, without nesting.
struct AddressTemplate {
    private enum Value {
        case list([InterfaceAddress])
        case text(String)
    }

    private static let maxBytes: Int = 4_096

    let interfaces: [InterfaceAddress]

    /// Throws if a template finds no address, because an empty address would select a default listener.
    func expand(_ text: String) throws(UsageError) -> String {
        guard text.utf8.count <= Self.maxBytes else {
            throw UsageError(message: "it has more than \(Self.maxBytes) bytes")
        }
        return try expand(text[...], dot: nil)
    }

    /// - Parameter dot: the current element, inside a `range`.
    private func expand(_ text: Substring, dot: InterfaceAddress?) throws(UsageError) -> String {
        var (result, rest): (String, Substring) = ("", text)
        while let start: Range<String.Index> = rest.firstRange(of: "{{") {
            result += rest[..<start.lowerBound]
            rest = rest[start.upperBound...]
            var commands: [[String]] = try Self.pipeline(&rest)
            let isRange: Bool = dot == nil && commands[0].first == "range"
            if isRange { commands[0].removeFirst() }
            var value: Value
            if let dot, commands[0] == ["."] { value = .list([dot]) } else { value = try source(commands[0]) }
            for command: [String] in commands.dropFirst() { value = try apply(command, to: value) }
            if isRange { value = .text(try expandRange(&rest, over: value)) }
            guard case .text(let found) = value else {
                throw UsageError(message: "it must end with attr \"address\"")
            }
            guard !found.isEmpty else { throw UsageError(message: "no address of this machine matches it") }
            result += found
        }
        return result + rest
    }

    /// Repeats the text up to `{{ end }}` for each address.
    private func expandRange(_ rest: inout Substring, over value: Value) throws(UsageError) -> String {
        guard case .list(let list) = value, let end = rest.firstMatch(of: #/\{\{-?\s*end\s*-?\}\}/#) else {
            throw UsageError(message: "range needs a list of interfaces, and {{ end }}")
        }
        var result: String = ""
        for entry: InterfaceAddress in list {
            result += try expand(rest[..<end.range.lowerBound], dot: entry)
        }
        rest = rest[end.range.upperBound...]
        while rest.isEmpty, result.last == " " { result.removeLast() }
        return result
    }

    /// Reads the words of each command, up to the closing braces.
    private static func pipeline(_ rest: inout Substring) throws(UsageError) -> [[String]] {
        var commands: [[String]] = [[]]
        while let token = rest.prefixMatch(of: #/\s*(?:"((?:[^"\\]|\\.)*)"|`([^`]*)`|(\||\}\}|\.|[\w+-]+))/#)
        {
            rest = rest[token.range.upperBound...]
            switch token.3 {
            case "}}": return commands
            case "|": commands.append([])
            case "-": break
            default:
                let word: Substring = token.1?.replacing("\\\\", with: "\\") ?? token.2 ?? token.3 ?? ""
                commands[commands.count - 1].append(String(word))
            }
        }
        throw UsageError(message: "expected functions and their arguments, separated by | and followed by }}")
    }

    private func source(_ words: [String]) throws(UsageError) -> Value {
        let usable: [InterfaceAddress] = try sorted(
            interfaces.filter { $0.isUp && $0.isForwardable }, by: "default,type,size")
        let (name, found): (String, [InterfaceAddress])
        name = words.first ?? ""
        switch (name, words.count) {
        case ("GetAllInterfaces", 1): found = interfaces
        case ("GetDefaultInterfaces", 1): found = interfaces.filter(\.hasDefaultRoute)
        case ("GetPrivateInterfaces", 1), ("GetPrivateIP", 1), ("GetPrivateIPs", 1):
            found = usable.filter(\.isPrivate)
        case ("GetPublicInterfaces", 1), ("GetPublicIP", 1), ("GetPublicIPs", 1):
            found = usable.filter { !$0.isPrivate }
        case ("GetInterfaceIP", 2), ("GetInterfaceIPs", 2):
            let candidates: [InterfaceAddress] = interfaces.filter { $0.isForwardable || name.hasSuffix("s") }
            found = try sorted(select(candidates, "name", words[1], includes: true), by: "type,size")
        default: throw unsupported(words)
        }
        if name.hasSuffix("Interfaces") { return .list(found) }
        return .text(found.prefix(name.hasSuffix("s") ? .max : 1).map(\.address).joined(separator: " "))
    }

    private func apply(_ words: [String], to value: Value) throws(UsageError) -> Value {
        guard case .list(let list) = value, words.count > 1 else { throw unsupported(words) }
        switch (words[0], words.count, Int(words[1])) {
        case ("include", 3, _), ("exclude", 3, _):
            return .list(try select(list, words[1], words[2], includes: words[0] == "include"))
        case ("sort", 2, _): return .list(try sorted(list, by: words[1]))
        case ("limit", 2, let count?) where count >= 0: return .list(Array(list.prefix(count)))
        case ("offset", 2, let count?):
            return .list(Array(list.dropFirst(count < 0 ? max(0, list.count + count) : count)))
        case ("attr", 2, _) where words[1] == "address": return .text(list.first?.address ?? "")
        case ("join", 3, _) where words[1] == "address":
            return .text(list.map(\.address).joined(separator: words[2]))
        default: throw unsupported(words)
        }
    }

    private func select(_ list: [InterfaceAddress], _ selector: String, _ argument: String, includes: Bool)
        throws(UsageError) -> [InterfaceAddress]
    {
        let choices: [String] = argument.lowercased().split(separator: "|").map(String.init)
        var selected: [InterfaceAddress] = []
        for entry: InterfaceAddress in list {
            let results: [Bool?]
            switch selector.lowercased() {
            case "name": results = [(try? Regex(argument)).map { entry.name.contains($0) }]
            case "address": results = [(try? Regex(argument)).map { entry.address.contains($0) }]
            case "network": results = choices.map(entry.isIn(network:))
            case "rfc": results = choices.map { InterfaceAddress.networksByRFC[$0].map { entry.isIn($0) } }
            case "type":
                results = choices.map { ["ip": true, "ipv4": entry.isIPv4, "ipv6": !entry.isIPv4][$0] }
            case "size": results = choices.map { Int($0).map { $0 == entry.prefixLength } }
            case "flag", "flags": results = choices.map(entry.has(flag:))
            default: results = [nil]
            }
            guard !results.contains(nil) else { throw unsupported([selector, argument]) }
            // An address must have all flags, but only one of any other alternatives.
            let matches: Bool =
                selector.lowercased().hasPrefix("flag") ? !results.contains(false) : results.contains(true)
            if matches == includes { selected.append(entry) }
        }
        return selected
    }

    /// The sort is stable, so it applies the least significant key first.
    private func sorted(_ list: [InterfaceAddress], by keys: String) throws(UsageError) -> [InterfaceAddress]
    {
        var list: [InterfaceAddress] = list
        for key: Substring in keys.lowercased().filter({ $0 != " " }).split(separator: ",").reversed() {
            let rank: (InterfaceAddress) -> [UInt8]
            switch key.drop(while: "+-".contains) {
            case "default": rank = { [$0.hasDefaultRoute ? 0 : 1] }
            case "type": rank = { [$0.isIPv4 ? 0 : 1] }
            case "private": rank = { [$0.isPrivate ? 0 : 1] }
            case "size": rank = { [UInt8(clamping: $0.prefixLength)] }
            case "name": rank = { Array($0.name.utf8) }
            case "address": rank = { InterfaceAddress.bytes(of: $0.address) }
            default: throw unsupported(["sort", String(key)])
            }
            let descends: Bool = key.hasPrefix("-")
            list.sort { rank(descends ? $1 : $0).lexicographicallyPrecedes(rank(descends ? $0 : $1)) }
        }
        return list
    }

    private func unsupported(_ words: [String]) -> UsageError {
        UsageError(
            message:
                "`\(words.joined(separator: " "))` is not supported; see docs/reference/consul.md#address-templates"
        )
    }
}

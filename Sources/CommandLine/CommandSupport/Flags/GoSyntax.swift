import TextForms

/// The forms that etcd's users write, because Go's `flag` and `time` packages read them.
package enum GoSyntax {
    package static func bool(_ text: String) -> Bool? {
        switch text {
        case "1", "t", "T", "true", "TRUE", "True": true
        case "0", "f", "F", "false", "FALSE", "False": false
        default: nil
        }
    }

    /// Reads a command line by the rules of Go's `flag` package: one dash or two, `-flag value`,
    /// `-flag=value`, `-flag` alone for a truth value, and the last of several wins, except that limits add up.
    ///
    /// - Returns: the values by the flag's own name (not its alias), and what stands after them.
    package static func parse(_ arguments: [String], flags: [ServerFlag]) throws(UsageError) -> (
        values: [String: String], rest: [String]
    ) {
        let (given, rest) = try parseAll(arguments, flags: flags)
        var values: [String: String] = [:]
        for (name, value) in given {
            values[name] = flags.first { $0.name == name }?.merging(values[name], value)
        }
        return (values, rest)
    }

    /// As `parse`, for flags that may be given several times.
    package static func parseAll(_ arguments: [String], flags: [ServerFlag]) throws(UsageError) -> (
        given: [(flag: String, value: String)], rest: [String]
    ) {
        var values: [(flag: String, value: String)] = []
        var index = 0
        while index < arguments.count {
            let argument = arguments[index]
            guard argument.hasPrefix("-"), argument != "-" else { break }
            index += 1
            if argument == "--" { break }
            let body = argument.dropFirst(argument.hasPrefix("--") ? 2 : 1)
            guard let first = body.first, first != "-", first != "=" else {
                let shown = Secrets.isSecret(argument) ? Secrets.keyName(argument) : argument
                throw UsageError(message: "bad flag syntax: \(shown)", exitCode: 2)
            }
            let equals = body.firstIndex(of: "=")
            let name = String(body[..<(equals ?? body.endIndex)])
            var value = equals.map { String(body[body.index(after: $0)...]) }
            guard let flag = flags.first(where: { $0.names.contains(name) }) else {
                let hint = NearestName.hint("--\(name)", in: flags.flatMap(\.names).map { "--\($0)" })
                throw UsageError(
                    message: "flag provided but not defined: -\(Secrets.keyName(name))\(hint)", exitCode: 2)
            }
            if value == nil, flag.kind == .bool { value = "true" }
            if value == nil, index < arguments.count {
                value = arguments[index]
                index += 1
            }
            guard let value = value.map(flag.spelled) else {
                throw UsageError(message: "flag needs an argument: -\(name)", exitCode: 2)
            }
            if let complaint = flag.complaint(about: value) {
                throw UsageError(
                    message: "invalid value \"\(value)\" for flag -\(name): \(complaint)", exitCode: 2)
            }
            values.append((flag.name, value))
        }
        return (values, Array(arguments[index...]))
    }
}

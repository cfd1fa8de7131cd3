import CommandSupport
import ConsulDialect
import TextForms

/// `consul kv`.
enum KeyVerbs {
    private static let conditions: [ServerFlag] = [
        .option("cas", .bool, "Check-and-set: fail unless the key's ModifyIndex equals -modify-index."),
        .option(
            "modify-index", .unsigned,
            "ModifyIndex that the key must have for -cas. For kv put, 0 means that the key must not exist."),
    ]

    static let all: [ConsulVerb] = [
        ConsulVerb(
            name: "kv get", form: "KEY_OR_PREFIX",
            abstract: "Print the value of a key, or the keys with a prefix.",
            flags: [
                .option("base64", .bool, "Print values in base64."),
                .option("detailed", .bool, "Also print the flags, indexes and session of each key."),
                .option("keys", .bool, "Print only the names of the keys that start with the prefix."),
                .option("recurse", .bool, "Print every key that starts with the prefix, with its value."),
                .option(
                    "separator", .text,
                    """
                    With -keys, list names only up to the first separator after the prefix. An empty value \
                    lists all names. Default: /.
                    """),
            ], body: get),
        ConsulVerb(
            name: "kv put", form: "KEY [DATA]",
            abstract: "Set the value of a key.",
            details: """
                DATA is the value itself, @FILE to read a file, or - to read standard input. Without \
                DATA, the value is empty.
                """,
            flags: conditions + [
                .option("acquire", .bool, "Acquire the lock on the key. Requires -session."),
                .option("release", .bool, "Release the lock on the key. Requires -session."),
                .option("session", .text, "ID of the session that acquires or releases the lock."),
                .option(
                    "flags", .unsigned, "Unsigned integer to store with the key, for use by applications."),
                .option("base64", .bool, "Decode DATA from base64 before writing it."),
            ], body: put),
        ConsulVerb(
            name: "kv delete", form: "KEY_OR_PREFIX", abstract: "Delete a key, or all keys with a prefix.",
            flags: conditions + [.option("recurse", .bool, "Delete every key that starts with the prefix.")],
            body: delete),
        ConsulVerb(
            name: "kv export", form: "[PREFIX]", abstract: "Export the keys with a prefix as JSON.",
            details: """
                Without PREFIX, all keys are exported. Use consul kv import to load the output.
                """,
            body: export),
        ConsulVerb(
            name: "kv import", form: "DATA", abstract: "Import keys from the JSON that kv export prints.",
            details: """
                DATA is the JSON itself, @FILE to read a file, or - to read standard input. Existing \
                keys are overwritten.
                """,
            body: take),
    ]

    private static func key(_ line: VerbLine, most: Int, _ expected: String) throws(UsageError) -> String {
        try line.refuse(beyond: most, expected, "Error! ")
        guard let key = line.words.first else { throw UsageError(message: "Error! Missing KEY argument") }
        return key
    }

    private static func path(_ key: String) -> String { "kv/" + ConsulCaller.escaped(key) }

    // MARK: Reading

    private static func get(_ line: VerbLine, _ caller: ConsulCaller) throws {
        let isForMany = line.isTrue("recurse") || line.isTrue("keys")
        if isForMany, line.words.isEmpty { return try get(line, "", caller) }
        let key = try key(line, most: 1, "1")
        // A shell that knows no key says nothing.
        guard isForMany || !key.isEmpty else { throw UsageError(message: "Error! Missing KEY argument") }
        try get(line, key.hasPrefix("/") ? String(key.dropFirst()) : key, caller)
    }

    private static func get(_ line: VerbLine, _ key: String, _ caller: ConsulCaller) throws {
        if line.isTrue("keys") {
            let found = try caller.find(
                path(key), [("keys", ""), ("separator", line.text("separator") ?? "/")])
            for name in try ConsulCaller.json(found.body).elements {
                writeAll(name.word + "\n", to: 1)
            }
            return
        }
        let found = try caller.find(path(key), line.isTrue("recurse") ? [("recurse", "")] : [])
        let pairs = try ConsulCaller.json(found.body).elements
        if !line.isTrue("recurse"), pairs.isEmpty {
            throw UsageError(message: "Error! No key exists at: \(key)")
        }
        for (place, pair) in pairs.enumerated() {
            let value = line.isTrue("base64") ? Array(pair.string("Value").utf8) : try pair.decodedValue()
            if line.isTrue("detailed") {
                writeAll(
                    (place > 0 ? "\n" : "") + details(pair) + (value.isEmpty ? "Value" : "Value            "),
                    to: 1)
            } else if line.isTrue("recurse") {
                writeAll(pair.string("Key") + ":", to: 1)
            }
            writeAll(value + [UInt8(ascii: "\n")], to: 1)
        }
    }

    private static func details(_ pair: JSONValue) -> String {
        let session = pair.string("Session")
        return columns(
            ["CreateIndex", "Flags", "Key", "LockIndex", "ModifyIndex"].map { [$0, pair.string($0)] }
                + [["Session", session.isEmpty ? "-" : session]], gap: 6)
    }

    // MARK: Writing

    /// Nil where nothing is asked of the key.
    ///
    /// - Parameter allowsZero: whether the index may be 0, which means that the key must not exist.
    private static func condition(_ line: VerbLine, allowsZero: Bool = false) throws(UsageError) -> String? {
        guard line.isTrue("cas") else { return nil }
        guard let index = line.text("modify-index"), allowsZero || index != "0" else {
            throw UsageError(message: "Must specify -modify-index with -cas!")
        }
        return index
    }

    private static func put(_ line: VerbLine, _ caller: ConsulCaller) throws {
        let key = try key(line, most: 2, "1 or 2")
        var data: [UInt8]
        do { data = try VerbLine.content(of: line.words.count > 1 ? line.words[1] : "") } catch {
            throw UsageError(message: "Error! Failed to read file: \(error.message)")
        }
        if line.isTrue("base64") {
            do { data = try Base64.decode(String(decoding: data, as: UTF8.self)) } catch {
                throw UsageError(
                    message:
                        "Error! Cannot base 64 decode data: illegal base64 data at input byte \(error.place)")
            }
        }
        var query = line.text("flags").map { [("flags", $0)] } ?? []
        var (done, missed) = ("Data written to", "Did not write to \(key): CAS failed")
        if let index = try condition(line, allowsZero: true) {
            query.append(("cas", index))
        } else if let name = ["acquire", "release"].first(where: line.isTrue) {
            guard let session = line.text("session"), !session.isEmpty else {
                throw UsageError(message: "Error! Missing -session (required with -acquire and -release)")
            }
            query.append((name, session))
            (done, missed) = ("Lock \(name)d on", "Did not \(name) lock")
        }
        let failure = "Error! Failed writing data"
        guard !key.hasPrefix("/") else {
            throw UsageError(message: "\(failure): Invalid key. Key must not begin with a '/': \(key)")
        }
        guard try caller.ask(path(key), .PUT, query, body: data, doing: failure).text.hasPrefix("true") else {
            throw UsageError(message: "Error! \(missed)")
        }
        writeAll("Success! \(done): \(key)\n", to: 1)
    }

    private static func delete(_ line: VerbLine, _ caller: ConsulCaller) throws {
        var key = try key(line, most: 1, "1")
        if key.hasPrefix("/") { key.removeFirst() }
        let index = try condition(line)
        guard !line.isTrue("recurse") || index == nil else {
            throw UsageError(message: "Cannot specify both -cas and -recurse!")
        }
        guard line.isTrue("recurse") || !key.isEmpty else {
            throw UsageError(message: "Error! Missing KEY argument")
        }
        let query = index.map { [("cas", $0)] } ?? (line.isTrue("recurse") ? [("recurse", "")] : [])
        let reply = try caller.ask(path(key), .DELETE, query, doing: "Error! Did not delete key \(key)")
        guard reply.text.hasPrefix("true") else {
            throw UsageError(message: "Error! Did not delete key \(key): CAS failed")
        }
        writeAll("Success! Deleted key\(line.isTrue("recurse") ? "s with prefix" : ""): \(key)\n", to: 1)
    }

    // MARK: As a file

    private static func export(_ line: VerbLine, _ caller: ConsulCaller) throws {
        try line.refuse(beyond: 1, "1")
        var prefix = line.words.first ?? ""
        if prefix.hasPrefix("/") { prefix.removeFirst() }
        let pairs = try ConsulCaller.json(try caller.find(path(prefix), [("recurse", "")]).body)
        let rows = pairs.elements.map { pair -> JSONValue in
            .object([
                "key": .text(pair.string("Key")), "flags": .number(pair.string("Flags")),
                "value": .text(pair.string("Value")),
            ])
        }
        writeAll(JSONValue.list(rows).encoded(indent: "\t") + [UInt8(ascii: "\n")], to: 1)
    }

    private static func take(_ line: VerbLine, _ caller: ConsulCaller) throws {
        try line.refuse(beyond: 1, "1", "Error! ")
        guard let word = line.words.first else { throw UsageError(message: "Error! Missing DATA argument") }
        let rows: JSONValue
        do { rows = try JSONReader.value(in: Array(try VerbLine.text(of: word).utf8)) } catch let error
            as UsageError
        {
            throw UsageError(message: "Error! Failed to read file: \(error.message)")
        } catch { throw UsageError(message: "Cannot unmarshal data: \(error)") }
        guard case .list(let pairs) = rows else {
            throw UsageError(message: "Cannot unmarshal data: expected a list of keys, found \(rows.kind)")
        }
        for pair in pairs {
            let key = pair.string("key")
            guard !key.isEmpty, let value = try? Base64.decode(pair.string("value")) else {
                throw UsageError(
                    message: key.isEmpty
                        ? "Error! An entry to import has no key"
                        : "Error! The value of key \(key) is not valid base64")
            }
            let flags = pair.string("flags")
            _ = try caller.ask(
                path(key), .PUT, flags.isEmpty ? [] : [("flags", flags)], body: value,
                doing: "Error! Failed writing data for key \(key)")
            writeAll("Imported: \(key)\n", to: 1)
        }
    }
}

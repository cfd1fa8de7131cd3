/// Splits the lines of a typed run into words.
enum RunTokens {
    /// Removes the comment and invisible characters, and replaces full-width punctuation.
    static func cleaned(_ line: Substring, number: Int) throws -> String {
        var text: String = ""
        for (offset, scalar) in line.unicodeScalars.enumerated() {
            if scalar == "#" {
                guard CourseNotation.expectsBallot(after: text),
                    line.unicodeScalars.dropFirst(offset + 1).first?.properties.numericType != nil
                else { break }
                text += " "
                continue
            }
            if scalar == "/", text.last == "/" { return String(text.dropLast()) }
            if (0x20..<0x7F).contains(scalar.value) {
                text.unicodeScalars.append(scalar)
            } else if scalar.properties.isWhitespace {
                text += " "
            } else if scalar == "\u{FFFD}"
                || scalar.properties.generalCategory == .control && scalar != "\u{1A}"
            {
                throw RunError(
                    number,
                    "the line has control characters or bytes that are not text; save it as plain UTF-8")
            } else if (0xFF01...0xFF5E).contains(scalar.value) {
                text.unicodeScalars.append(Unicode.Scalar(UInt8(scalar.value - 0xFEE0)))
            } else if scalar.properties.generalCategory != .format, scalar != "\u{1A}" {
                text.unicodeScalars.append(scalar)
            }
        }
        return text
    }

    /// Splits a line into words and the separators `:`, `,` and `;`. Brackets only separate words, and quotes join them.
    static func tokens(_ line: String) -> [String] {
        var (tokens, word, depth): ([String], String, Int) = ([], "", 0)
        var rest: Substring = (line + " ")[...]
        while var character = rest.popFirst() {
            if character == "<", rest.hasPrefix("->") {
                rest = " ↔ " + rest.dropFirst(2)
                continue
            }
            if character == "\"" || character == "“", let end = rest.firstIndex(where: "\"”".contains) {
                tokens += [word, String(rest[..<end])].filter { !$0.isEmpty }
                (word, rest) = ("", rest[end...].dropFirst())
                continue
            }
            if character == "⟨" || character == "<" && rest.first?.isNumber == true { character = "(" }
            if character == "⟩" || character == ">" && depth > 0 && !word.hasSuffix("-") { character = ")" }
            let isArrow: Bool = character == "→" || character == ">" && word.hasSuffix("-")
            guard isArrow || " :=,;()[]{}\"“”".contains(character) else {
                word.append(character)
                continue
            }
            while word.hasSuffix(".") || isArrow && word.hasSuffix("-") { word.removeLast() }
            if !word.isEmpty {
                tokens.append(word.isSame(as: "and") ? "," : word.isSame(as: "then") ? ";" : word)
            }
            word = ""
            switch character {
            case _ where isArrow: tokens.append("to")
            case "(", "[", "{": depth += 1
            case ")", "]", "}": depth = max(0, depth - 1)
            // The n and the v of accept(n=2, v=x) only name the arguments.
            case "=" where depth > 0: _ = tokens.popLast()
            case ":", "=": tokens.append(":")
            case ";": tokens.append(";")
            case "," where depth == 0: tokens.append(",")
            default: break
            }
        }
        return tokens
    }

    /// Splits the tokens after a process into events. A comma starts an event before a verb or a name, and in `local a, b`.
    static func events(in tokens: [String]) -> [[String]] {
        func token(_ index: Int) -> String { index < tokens.count ? tokens[index] : ";" }
        var (events, pending): ([[String]], [String]) = ([], [])
        /// The number of messages before the pending one in a list like `send a, b to P2`. They share its receivers.
        var listed: Int = 0
        func endEvent() {
            for place in events.indices.suffix(listed) {
                events[place] += pending.drop { !$0.isSame(as: "to") }
            }
            events.append(pending)
            listed = 0
        }
        for index in 0...tokens.count {
            guard token(index) == "," || token(index) == ";" else {
                pending.append(token(index))
                continue
            }
            let (verb, next): (Statement.Verb?, String) = (
                pending.first.flatMap(Statement.Verb.init(word:)), token(index + 1)
            )
            let isList: Bool = [.local, .multicast, .receive, .deliver, .buffer].contains(verb)
            let isName: Bool =
                isList && Statement.Verb.names.contains(next.lowercased())
                && [",", ";", "from"].contains(token(index + 2))
            let isArgument: Bool =
                verb == .queue && token(index + 2) == ":"
                || verb?.hasBallot == true
                    && (next.isSame(as: "value")
                        || token(index + 2) == ":" && Statement.Verb(word: token(index + 3)) == nil)
            var untimed: [String] = pending
            if token(index) == ";"
                || !isName && !isArgument && (Statement.Verb(word: next) != nil || token(index + 2) == ":")
            {
                endEvent()
                pending = []
            } else if verb == .send || verb == .multicast, pending.count == 2, next.amount == nil,
                ![",", ";", "to", "at"].contains(next.lowercased()),
                !PaxosNotation.isMessage(pending[1]) || verb == .multicast
            {
                events.append(pending)
                (pending, listed) = ([pending[0]], listed + 1)
            } else if isList, next != ",", next != ";",
                CourseNotation.takeTime(from: &untimed) != nil
                    || token(index + 2) == "from" && pending.contains("from")
                    || pending.count == 2 && verb == .local
            {
                endEvent()
                pending = [pending[0]]
            }
        }
        return events
    }
}

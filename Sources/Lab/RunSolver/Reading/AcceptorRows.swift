/// Paxos written as one row for each acceptor. In `S1: p1 a1x`, S1 receives prepare 1 and then accept 1 with the value x.
enum AcceptorRows {
    /// Nil unless every word is an entry of such a row.
    static func entries(_ tokens: [String], of process: String, line: Int) -> [Statement]? {
        var entries: [Statement] = []
        func add(_ verb: Statement.Verb, _ words: String...) {
            entries.append(
                Statement(
                    line: line, process: process, verb: verb,
                    words: words.filter { !["", "?"].contains($0) }, isRowEntry: true))
        }
        for token in tokens where token != "," && token != ";" {
            let ballot = String(token.dropFirst().prefix { $0.isNumber || $0 == "." })
            let value: Substring = token.dropFirst(1 + ballot.count)
            if token.isSame(as: "reboot") {
                add(.crash)
                add(.restart)
            } else if let verb = Statement.Verb(word: token) {
                guard verb == .crash || verb == .restart else { return nil }
                add(verb)
            } else if "pP".contains(token.prefix(1)), !ballot.isEmpty, value.isEmpty {
                add(.receive, "prepare", ballot)
            } else if "aA".contains(token.prefix(1)), !ballot.isEmpty, !value.isEmpty {
                let hasSeparator: Bool = value.first == "v" && value.dropFirst().first?.isUppercase == true
                add(.receive, "accept", ballot, String(value.dropFirst(hasSeparator ? 1 : 0)))
            } else if token.hasPrefix("d"), token.count > 1, !entries.isEmpty {
                add(.decide, String(token.dropFirst()))
            } else {
                return nil
            }
        }
        return entries.contains { $0.verb == .receive } ? entries : nil
    }

    /// Merges the rows into one order, and gives each ballot a proposer. Other lines stay before or after the rows.
    static func merged(_ statements: [Statement]) -> [Statement] {
        var merged = [Statement](statements.prefix { !$0.isRowEntry })
        let later: [Statement] = statements.dropFirst(merged.count).filter { !$0.isRowEntry }
        var pending: [Statement] = statements.filter(\.isRowEntry)
        /// The receivers of each request that is on its way.
        var underWay: [[String]: [String]] = [:]
        // An accept waits for as many promises as can precede it, and a decision waits for everything.
        func rank(_ entry: Statement) -> (Int, String) {
            guard entry.verb == .receive else { return (entry.verb == .decide ? 2 : 0, "") }
            let waits: Bool =
                entry.words[0] == "accept" && pending.contains { $0.words == ["prepare", entry.words[1]] }
            return (waits ? 1 : 0, entry.words[1].sortKey)
        }
        while !pending.isEmpty {
            var seen: Set<String> = []
            let heads: [Int] = pending.indices.filter {
                seen.insert(pending[$0].process.lowercased()).inserted
            }
            let next: Int = heads.min { rank(pending[$0]) < rank(pending[$1]) } ?? 0
            let entry: Statement = pending[next]
            if entry.verb == .receive, underWay[entry.words]?.contains(entry.process) != true {
                let receivers: [String] =
                    underWay[entry.words] == nil
                    ? pending.filter { $0.words == entry.words }.map(\.process) : [entry.process]
                underWay[entry.words, default: []] += receivers
                merged.append(
                    Statement(
                        line: entry.line, process: "ballot-\(entry.words[1])",
                        verb: entry.words[0] == "prepare" ? .prepare : .accept,
                        words: Array(entry.words.dropFirst()), to: receivers))
            }
            underWay[entry.words]?.removeAll { $0 == entry.process }
            merged.append(pending.remove(at: next))
        }
        return merged + later
    }
}

import TextForms

/// The syntax of a typed run: its lines as settings and statements. `docs/guides/solving.md` describes the format.
struct RunText {
    private(set) var settings: [Setting] = []
    private(set) var statements: [Statement] = []
    /// In the order of the `processes` line, or else sorted by name.
    private(set) var processes: [String] = []
    /// How notations were read that could mean something else.
    private(set) var assumptions: [String] = []
    /// The rule that is switched off.
    private(set) var rule: ProtocolRule?
    private(set) var searchLimit: Int = RunLimits.defaultSearchSteps
    /// The numbers of the `---` lines.
    private(set) var separators: [Int] = []
    /// The processes of lines like `P3:`.
    private var idle: [(name: String, line: Int)] = []

    init(_ text: String) throws {
        guard text.utf8.count <= RunLimits.bytes else {
            throw RunError(nil, "the run is longer than the limit of \(RunLimits.bytes) bytes")
        }
        let lines: [Substring] = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        var subjects: [String] = []
        for (index, line) in lines.enumerated() {
            let known: Int = statements.count
            let kept: String = try RunTokens.cleaned(line, number: index + 1)
            try read(kept, number: index + 1, subjects: &subjects)
            for new in known..<statements.count { statements[new].part = separators.count }
            if statements.count > known || settings.last?.line == index + 1 && settings.last?.key != .title {
                for note in CourseNotation.caveats(of: line, kept: kept, number: index + 1)
                where !assumptions.contains(note) { assumptions.append(note) }
            }
            guard statements.count <= RunLimits.events, settings.count <= RunLimits.settings else {
                throw RunError(
                    index + 1,
                    "a run can have at most \(RunLimits.events) events and \(RunLimits.settings) settings")
            }
        }
        rule = try self[.without].map(ProtocolRule.init)
        if let setting = self[.limit] {
            guard let limit = Int(setting.words.joined()), RunLimits.searchSteps.contains(limit) else {
                throw RunError(
                    setting.line, "the limit must be a number from 1 to \(RunLimits.searchSteps.upperBound)")
            }
            searchLimit = limit
        }
        guard
            !statements.isEmpty || rule != nil
                || [.vector, .lamport, .acceptors].contains(where: { self[$0] != nil })
        else {
            throw RunError(nil, "the run has no events; write a line like \"P1: send m1 to P2\"")
        }
        try sortByTime()
        if let setting = self[.messages] { try CourseNotation.connect(&statements, by: setting) }
        mergeAcceptorRows()
        try collectProcesses()
        for (name, line) in idle { _ = try process(name, line: line) }
        guard self[.acceptors] == nil, statements.contains(where: \.isArrow) else { return }
        statements = try CourseNotation.receivingArrows(in: self)
        assumptions.append(
            "A message that is written as an arrow arrives in its own line, unless another line receives it.")
        if statements.contains(where: { $0.isArrow && $0.time != nil }) {
            assumptions.append("An arrow's time is that of its send.")
        }
    }

    /// If every event has a time, the lines may be in any order. Otherwise their order must agree with the times.
    /// With a `latency` line, an event without a time follows the previous one of its process.
    private mutating func sortByTime() throws {
        guard statements.contains(where: { $0.time != nil }) else { return }
        if self[.latency] != nil || statements.allSatisfy({ $0.time != nil || !$0.verb.isEvent }) {
            var latest: [String: Double] = [:]
            let times: [Double] = statements.map {
                if self[.latency] != nil, $0.part > 0 { return .infinity }
                latest[$0.process.lowercased()] = $0.time ?? latest[$0.process.lowercased()]
                return latest[$0.process.lowercased()] ?? -1
            }
            if times != times.sorted() {
                assumptions.append("Events happen in the order of their times, not as typed.")
            }
            statements = zip(times, statements).sorted { $0.0 < $1.0 }.map(\.1)
        }
        var latest: [String: Double] = [:]
        for statement in statements {
            guard let time = statement.time,
                let earlier = latest.updateValue(
                    time, forKey: self[.acceptors] == nil ? statement.process.lowercased() : ""),
                earlier > time
            else { continue }
            throw statement.error(
                "time \(time.timeText) follows time \(earlier.timeText); reorder the events, or give every event a time"
            )
        }
    }

    private mutating func mergeAcceptorRows() {
        guard let first = statements.first(where: \.isRowEntry) else { return }
        if self[.acceptors] == nil {
            let proposers: [String] = statements.filter { [.input, .prepare].contains($0.verb) }.map(
                \.process)
            let names: [String] =
                statements.filter { $0.isRowEntry || !proposers.contains($0.process) }.map(\.process)
                + idle.map(\.name)
            settings.append(Setting(line: first.line, key: .acceptors, name: "", words: names))
        }
        statements = AcceptorRows.merged(statements)
        assumptions.append(
            "A row lists the requests that an acceptor receives. Each ballot has a proposer of its own, and only the order within a row is given. Other lines after the first row happen after all rows."
        )
    }

    func rule(of topic: Topic) -> ProtocolRule? { rule?.topic == topic ? rule : nil }

    /// Whether the `explore` line asks for these outcomes.
    func explores(_ outcomes: String) -> Bool {
        self[.explore]?.words.contains(where: outcomes.isSame) == true
    }

    /// The pairs of given timestamps that the `compare` lines select, or all pairs without such a line.
    func comparedPairs(of names: [String]) throws -> [(Int, Int)] {
        let selections: [Set<Int>] = try settings.filter { $0.key == .compare }.map { setting in
            Set(
                try setting.words.map { word in
                    guard let index = names.firstIndex(where: word.isSame) else {
                        throw RunError(
                            setting.line, "there is no timestamp \(word); the timestamps are \(names.listed)")
                    }
                    return index
                })
        }
        let pairs: [(Int, Int)] = names.indices.flatMap { a in names.indices.dropFirst(a + 1).map { (a, $0) }
        }
        return pairs.filter { a, b in
            selections.isEmpty
                || selections.contains { $0.isSubset(of: [a, b]) || $0.isSuperset(of: [a, b]) }
        }
    }

    /// Reads a vector with one entry for each process.
    func vector(_ words: [String], line: Int) throws -> [Int] {
        guard words.count == processes.count, words.allSatisfy({ $0.amount != nil }) else {
            throw RunError(
                line,
                "a vector needs one whole number for each of \(processes.listed); name all processes in a line like \"processes: P1, P2, P3\""
            )
        }
        return words.compactMap(\.amount)
    }

    subscript(key: Setting.Key) -> Setting? { settings.first { $0.key == key } }

    func process(_ name: String, line: Int) throws -> Int {
        guard let index = processes.firstIndex(where: name.isSame) else {
            throw RunError(line, "there is no process \(name); the processes are \(processes.listed)")
        }
        return index
    }

    /// The named receivers, or nil if the statement names none or all.
    func receivers(of statement: Statement) throws -> [Int]? {
        guard let names = statement.to, !Self.meansAll(names) else { return nil }
        return Set(try names.map { try process($0, line: statement.line) }).sorted()
    }

    /// Throws for a setting that this kind of run would ignore.
    func allow(_ keys: [Setting.Key], in kind: String) throws {
        for setting in settings where !(keys + [.title, .show, .processes, .limit]).contains(setting.key) {
            throw RunError(setting.line, "\"\(setting.key)\" has no meaning in \(kind)")
        }
    }

    private static func meansAll(_ names: [String]) -> Bool {
        ["all", "everyone", "everybody", "all others", "all acceptors", "the group"].contains(
            names.joined(separator: " ").lowercased())
    }

    private mutating func collectProcesses() throws {
        var mentions: [(name: String, line: Int)] = []
        if let declared = self[.processes] {
            mentions = declared.words.map { ($0, declared.line) }
        } else {
            for setting in settings where [.acceptors, .proposers, .learners].contains(setting.key) {
                mentions += setting.words.map { ($0, setting.line) }
            }
            if let setting = self[.channels] {
                mentions += setting.words.filter { !["to", "↔"].contains($0.lowercased()) }.map {
                    ($0, setting.line)
                }
            }
            mentions += statements.map { ($0.process, $0.line) } + idle
            for statement in statements
            where statement.stamp != nil || statement.isArrow && !Self.meansAll(statement.to ?? []) {
                mentions += (statement.from ?? statement.to ?? []).map { ($0, statement.line) }
            }
            // A later word may be a misspelled verb, so it introduces a process only if it resembles the sender
            // or is a capital letter with an optional number.
            for statement in statements where !Self.meansAll(statement.to ?? []) {
                mentions += (statement.to ?? []).prefix(1).map { ($0, statement.line) }
                let stem: Character? = statement.process.lowercased().first
                mentions += (statement.to ?? []).dropFirst().filter {
                    $0.lowercased().first == stem
                        || $0.first?.isUppercase == true && $0.dropFirst().allSatisfy(\.isNumber)
                }.map {
                    ($0, statement.line)
                }
            }
        }
        for (name, line) in mentions where !processes.contains(where: name.isSame) {
            processes.append(name)
            guard processes.count <= RunLimits.processes else {
                throw RunError(line, "a run can have at most \(RunLimits.processes) processes")
            }
        }
        if self[.processes] == nil { processes.sort { $0.sortKey < $1.sortKey } }
    }

    // MARK: Lines

    /// A line that starts with a verb continues the processes of the line before it.
    private mutating func read(_ line: String, number: Int, subjects: inout [String]) throws {
        var tokens: [String] = CourseNotation.joiningNames(
            RunTokens.tokens(CourseNotation.quotingStates(in: line)), in: line)
        func isVerb(_ index: Int) -> Bool {
            index < tokens.count && Statement.Verb(word: tokens[index]) != nil
        }
        if tokens.count > 1, tokens[1] != ":",
            ["-", "*", "•"].contains(tokens[0]) || Int(tokens[0]) != nil && !isVerb(1)
        {
            tokens.removeFirst()
        }
        guard let first = tokens.first else { return }
        if tokens == ["---"] {
            separators.append(number)
            return
        }
        if first.isSame(as: "title"), let colon = line.firstIndex(of: ":") {
            let title: String = line[colon...].dropFirst().split(separator: " ").joined(separator: " ")
            guard title.count <= RunLimits.titleLength else {
                throw RunError(number, "a title can have at most \(RunLimits.titleLength) characters")
            }
            return try add(Setting(line: number, key: .title, name: "", words: [title]))
        }
        if let long = tokens.first(where: { $0.unicodeScalars.count > RunLimits.nameLength }) {
            throw RunError(
                number, "\"\(long.prefix(12))…\" is longer than \(RunLimits.nameLength) characters")
        }
        let colon: Int? = tokens.firstIndex(of: ":")
        if let key = Setting.Key(rawValue: first.lowercased()),
            key != .sequencer || !isVerb(colon == 1 ? 2 : 1),
            key != .lamport || colon == 2 || colon == 4 && tokens[2].isSame(as: "at")
        {
            let words: [String] = tokens.dropFirst((colon ?? 0) + 1).filter { $0 != "," && $0 != ";" }
            return try add(
                Setting(
                    line: number, key: key, name: tokens[1..<(colon ?? 1)].joined(separator: " "),
                    words: CourseNotation.expandingCount(words, of: key), text: line))
        }
        if tokens.count > 2, tokens[1] == "to", !isVerb(0) { return try add(arrow: tokens, line: number) }
        if colon == 1, let row = AcceptorRows.entries(Array(tokens[2...]), of: first, line: number) {
            statements += row
            return
        }
        let namesEvent: Bool = colon == 1 && line.first { $0 == ":" || $0 == "=" } == "="
        if let colon, colon > 1, colon % 2 == 1, !isVerb(0),
            (0..<colon).allSatisfy({ (tokens[$0] == ",") == ($0 % 2 == 1) && tokens[$0] != ";" })
        {
            // "P1, P2: deliver m" gives the events to each of them.
            subjects = tokens[..<colon].filter { $0 != "," }
            guard subjects.count <= RunLimits.processes else {
                throw RunError(number, "a run can have at most \(RunLimits.processes) processes")
            }
            tokens.removeFirst(colon + 1)
        } else if !namesEvent, colon == 1 || !isVerb(0) {
            if !isVerb(1), !isVerb(2), first.count > 3,
                let key = NearestName.of(first.lowercased(), in: Setting.Key.allCases.map(\.rawValue)),
                !isVerb(4), tokens.count > 2
            {
                if first.isSame(as: "lamport") {
                    throw RunError(number, "name one event in each line, like \"lamport a: 4\"")
                }
                throw RunError(number, "there is no setting \"\(first)\"; did you mean \(key)?")
            }
            guard colon == 1 || isVerb(1), ![":", ",", ";"].contains(first) else {
                throw RunError(
                    number,
                    "expected a process and its event, like \"P1: send m1 to P2\"; start a comment with #")
            }
            subjects = [first]
            tokens.removeFirst(colon == 1 ? 2 : 1)
        }
        guard !subjects.isEmpty else {
            throw RunError(number, "name the process first, like \"P1: send m1 to P2\"")
        }
        if tokens.isEmpty { idle += subjects.map { ($0, number) } }
        for event in RunTokens.events(in: tokens) { try add(event: event, to: subjects, line: number) }
    }

    /// Reads `P1 -> P2, P3: m`.
    private mutating func add(arrow typed: [String], line: Int) throws {
        var tokens: [String] = typed
        // The name of a Paxos message also ends the list of receivers.
        if let start = tokens.dropFirst(3).firstIndex(where: PaxosNotation.isMessage),
            !tokens[..<start].contains(":")
        {
            tokens.insert(":", at: start)
        }
        let colon: Int = tokens.firstIndex(of: ":") ?? tokens.count
        guard !tokens.contains(";"), colon > 2, colon < tokens.count else {
            throw RunError(
                line,
                "write one message in a line, like \"P1 -> P2: m1\", or connect events with \"messages: a -> b\""
            )
        }
        let words: [String] = ["send"] + tokens[(colon + 1)...] + tokens[1..<colon]
        var statement: Statement = try Statement.read(words.filter { $0 != "," }, of: tokens[0], line: line)
        statement.isArrow = true
        statements.append(statement)
    }

    private mutating func add(event tokens: [String], to subjects: [String], line: Int) throws {
        guard !tokens.isEmpty else { return }
        if tokens[0].isSame(as: "events"), tokens.count > 2,
            !tokens.contains(where: { [":", "at", "to", "from"].contains($0.lowercased()) })
        {
            for name in tokens.dropFirst() { try add(event: ["local", name], to: subjects, line: line) }
            return
        }
        let isReboot: Bool = tokens.count == 1 && ["reboot", "reboots"].contains(tokens[0].lowercased())
        for process: String in subjects {
            for words: [String] in isReboot ? [["crash"], ["restart"]] : [tokens] {
                statements.append(try Statement.read(words, of: process, line: line))
            }
        }
    }

    private mutating func add(_ setting: Setting) throws {
        let isQuestion: Bool = [.cut, .cuts, .linearization, .vector, .lamport].contains(setting.key)
        if !isQuestion, ![.compare, .predicate, .drop, .delay].contains(setting.key),
            let first = self[setting.key]
        {
            throw RunError(setting.line, "\"\(setting.key)\" is already set in line \(first.line)")
        }
        guard setting.words.isEmpty == (setting.key == .forever), isQuestion || setting.name.isEmpty else {
            throw RunError(
                setting.line,
                "write \"\(setting.key):\" "
                    + (setting.key == .forever ? "on a line of its own" : "and then its value"))
        }
        settings.append(setting)
    }
}

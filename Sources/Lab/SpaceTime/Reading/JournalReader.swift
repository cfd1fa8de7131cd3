import TextForms

/// Reads what processes write down of themselves, or people for them: an object of JSON on each line.
///
/// What cannot be meant is refused with its line. What a process that was killed may leave is passed over,
/// with a remark.
struct JournalReader {
    let title: String
    /// By the names of processes, in the order of the files.
    private(set) var journals: [ProcessJournal] = []
    private(set) var remarks = Remarks()

    init(_ texts: [SavedText]) throws(RunFault) {
        var remarks = Remarks()
        let files = try texts.map { text throws(RunFault) in try Self.entries(in: text, &remarks) }
        let entries = files.flatMap(\.self)
        title = try Self.run(of: entries) ?? texts.map(\.name).joined(separator: ", ")
        try Self.checkNames(entries)
        var places: [String: Int] = [:]
        var others: Set<String> = []
        for entry in entries {
            for other in entry.others where others.insert(other).inserted {
                remarks.add(
                    .unknownMember, at: entry.event.origin, "the member \"\(other)\" means nothing here")
            }
            guard places[entry.name] == nil else { continue }
            places[entry.name] = journals.count
            journals.append(ProcessJournal(name: entry.name, aliases: []))
        }
        // What one process has written into several files is put in order.
        for entry in files.sorted(by: { $0[0].event.at < $1[0].event.at }).joined() {
            guard let place = places[entry.name] else { continue }
            if journals[place].aliases.last != entry.process { journals[place].aliases.append(entry.process) }
            journals[place].events.append(entry.event)
        }
        journals.linkMessages(&remarks)
        journals.checkSnapshots(&remarks)
        self.remarks = remarks
    }

    /// At least one.
    private static func entries(in text: SavedText, _ remarks: inout Remarks) throws(RunFault)
        -> [JournalEntry]
    {
        var entries: [JournalEntry] = []
        /// Lines since the last entry that break off.
        var halves: [(line: SavedText.Line, fault: RunFault)] = []
        func passOverHalves() {
            for half in halves {
                remarks.add(.passedOver, at: half.line.origin, "passed over, as it breaks off")
            }
            halves = []
        }
        for line in text.lines where !line.isBlank && !JournalEntry.isComment(line) {
            let object: Form
            do { object = try Self.object(in: line.text) } catch {
                let fault = RunFault(
                    at: line.origin, "\(error.reason); an event is an object of JSON on one line")
                // A full disk leaves half a line, and the next stands right behind it.
                if let whole = Self.lastObject(in: line.text) {
                    remarks.add(
                        .passedOver, at: line.origin, "its beginning is passed over, as it breaks off")
                    entries.append(try JournalEntry(whole, at: line.origin))
                    continue
                }
                guard error.breaksOff else { throw halves.first?.fault ?? fault }
                halves.append((line, fault))
                continue
            }
            let entry = try JournalEntry(object, at: line.origin)
            if let half = halves.first, !isRestart(entry, after: entries.last, half.line) { throw half.fault }
            passOverHalves()
            entries.append(entry)
        }
        guard !entries.isEmpty else { throw halves.first?.fault ?? RunFault("\(text.name) holds no event") }
        passOverHalves()
        return entries
    }

    /// Whether the process that wrote half a line has started anew, as another.
    private static func isRestart(_ entry: JournalEntry, after last: JournalEntry?, _ half: SavedText.Line)
        -> Bool
    {
        guard entry.process != entry.name, !half.text.contains(JSONText.string(entry.process)) else {
            return false
        }
        return last.map { $0.name == entry.name && $0.process != entry.process } ?? true
    }

    private struct Malformed: Error {
        let reason: String
        /// Whether it may be the beginning of an object.
        var breaksOff = false
    }

    private static func object(in line: String) throws(Malformed) -> Form {
        var reader = FormReader(line)
        reader.skipBlanks()
        guard reader.first == "{" else { throw Malformed(reason: "it does not begin with {") }
        let form: Form?
        do { form = try reader.form() } catch {
            let reason = (error as? FormError)?.message ?? "\(error)"
            let isClosed = String(trimming: line.utf8).hasSuffix("}") && !reason.hasPrefix("a string")
            throw Malformed(reason: reason, breaksOff: !isClosed)
        }
        reader.skipBlanks()
        guard let form, reader.isAtEnd else { throw Malformed(reason: "more stands behind its }") }
        return form
    }

    private static func lastObject(in line: String) -> Form? {
        guard let start = line.ranges(of: "{\"run\":").last?.lowerBound, start != line.startIndex else {
            return nil
        }
        // Two whole objects on a line are a mistake, and neither is to be lost.
        do { _ = try object(in: String(line[..<start])) } catch  where error.breaksOff {
            return try? object(in: String(line[start...]))
        } catch {}
        return nil
    }

    /// The name of the run; nil where nobody says it.
    private static func run(of entries: [JournalEntry]) throws(RunFault) -> String? {
        guard let first = entries.first(where: { $0.run != nil }), let run = first.run else { return nil }
        for entry in entries {
            guard let other = entry.run, other != run else { continue }
            let origin = entry.event.origin
            throw RunFault(
                at: origin,
                "this is of the run \"\(other)\", and \(first.event.origin.named(from: origin)) of \"\(run)\""
            )
        }
        return run
    }

    private static func checkNames(_ entries: [JournalEntry]) throws(RunFault) {
        var firsts: [String: JournalEntry] = [:]
        for entry in entries {
            let first = firsts[entry.process] ?? entry
            firsts[entry.process] = first
            guard first.name != entry.name else { continue }
            let origin = entry.event.origin
            throw RunFault(
                at: origin,
                "the process \(entry.process) is \(entry.name) here, and \(first.name) in \(first.event.origin.named(from: origin))"
            )
        }
    }
}

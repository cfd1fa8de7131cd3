import TextForms

/// Reads a run as the laboratory writes it in JSON.
extension SpaceTimeRun {
    /// Nil where the text is an object of something else.
    init?(json text: String, from file: String) throws(RunFault) {
        var reader = FormReader(text)
        guard let fields = (try? reader.form())?.fields, let events = fields["events"]?.items else {
            return nil
        }
        self.init(
            title: fields["title"]?.text ?? file,
            processes: fields["processes"]?.items?.compactMap(\.text) ?? [])
        command = fields["command"]?.text
        notes = RunNotes(fields["notes"])
        isKept = fields["isKept"]?.text.map { $0 == "true" }
        summary = fields["summary"]?.items?.compactMap(\.text) ?? []
        self.events = events.compactMap(Event.init)
        messages = fields["messages"]?.items?.compactMap(Message.init) ?? []
        cuts = fields["cuts"]?.items?.compactMap(Cut.init) ?? []
        guard self.events.count == events.count, messages.count == fields["messages"]?.items?.count ?? 0,
            cuts.count == fields["cuts"]?.items?.count ?? 0, isWhole
        else { throw RunFault("\(file) is no run as the laboratory writes it") }
    }

    /// Whether everything that is referred to is there.
    private var isWhole: Bool {
        let (places, numbers) = (events.indices, messages.indices)
        var counts = processes.map { _ in 0 }
        for event in events where counts.indices.contains(event.process) { counts[event.process] += 1 }
        return !processes.isEmpty
            && events.allSatisfy { event in
                processes.indices.contains(event.process) && event.clock.count == processes.count
                    && (event.received + event.sent).allSatisfy(numbers.contains)
            }
            && messages.allSatisfy {
                processes.indices.contains($0.from) && processes.indices.contains($0.to)
                    && places.contains($0.sentBy) && places.contains($0.receivedBy ?? $0.sentBy)
            }
            && cuts.allSatisfy {
                $0.events.count == processes.count
                    && zip($0.events, counts).allSatisfy { (0...$1).contains($0) }
                    && ($0.underWay + $0.uncaused).allSatisfy(numbers.contains)
            }
    }
}

extension Form {
    fileprivate var numbers: [Int]? { items.map { $0.compactMap(\.number) } }
}

extension SpaceTimeRun.Event {
    fileprivate init?(_ form: Form) {
        guard let fields = form.fields, let process = fields["process"]?.number,
            let kind = fields["kind"]?.text.flatMap(Kind.init), let clock = fields["clock"]?.numbers
        else { return nil }
        self.init(
            process: process, kind: kind, sentence: fields["sentence"]?.text ?? "",
            state: fields["state"]?.text ?? "",
            details: (fields["details"]?.items ?? []).compactMap(\.fields).map {
                SpaceTimeRun.Detail($0["title"]?.text ?? "", $0["lines"]?.items?.compactMap(\.text) ?? [])
            },
            outlook: fields["outlook"]?.text.flatMap(Outlook.init),
            received: fields["received"]?.numbers ?? [],
            sent: fields["sent"]?.numbers ?? [], clock: clock)
    }
}

extension SpaceTimeRun.Message {
    fileprivate init?(_ form: Form) {
        guard let fields = form.fields, let from = fields["from"]?.number, let to = fields["to"]?.number,
            let kind = fields["kind"]?.text.flatMap(Kind.init), let sentBy = fields["sentBy"]?.number
        else { return nil }
        self.init(
            from: from, to: to, kind: kind, label: fields["label"]?.text ?? "", sentBy: sentBy,
            receivedBy: fields["receivedBy"]?.number)
    }
}

extension SpaceTimeRun.Cut {
    fileprivate init?(_ form: Form) {
        guard let fields = form.fields, let events = fields["events"]?.numbers else { return nil }
        self.init(
            name: fields["name"]?.text ?? "", events: events, note: fields["note"]?.text ?? "",
            underWay: fields["underWay"]?.numbers ?? [], uncaused: fields["uncaused"]?.numbers ?? [])
    }
}

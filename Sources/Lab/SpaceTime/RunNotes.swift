import TextForms

/// What helps to read a run, beside its events.
public struct RunNotes: Hashable, Sendable {
    /// Messages that belong together and share a colour.
    public struct Phase: Hashable, Sendable {
        public let name: String
        /// The words with which their labels begin. The first is drawn as a solid line, its answers are
        /// dashed.
        public let words: [String]

        public init(_ name: String, _ words: [String]) {
            self.name = name
            self.words = words
        }
    }

    /// A few characters that stand at an event in the diagram, such as the timestamp of a multicast.
    public struct Mark: Hashable, Sendable {
        public let event: Int
        public let text: String
    }

    /// A page of `docs/concepts` that explains what the run shows.
    public struct Concept: Hashable, Sendable {
        /// The file's name without `.md`.
        public let page: String
        public let question: String

        public init(_ page: String, _ question: String) {
            self.page = page
            self.question = question
        }
    }

    /// What `isKept` means in this run, such as "agreement broken".
    public var verdict: String?
    public var concepts: [Concept] = []
    /// Without any, the messages of a protocol are told apart by the first word of their labels.
    public var phases: [Phase] = []
    public internal(set) var marks: [Mark] = []
    /// The protocol has timestamps of its own, so the page leaves out the vector clock that counts every
    /// event.
    public var hasOwnTimestamps = false
    /// By message, the multicast of which it is a copy. A picture gives each multicast a style of its own.
    package var multicasts: [String?] = []
    /// By message, the words with which a page can ask to drop or delay it.
    package var addresses: [String?] = []
    /// Whether a picture keeps clear space between events of different processes, because their order matters.
    package var isSequential: Bool = false

    public init() {}

    func multicast(of message: Int) -> String? { message < multicasts.count ? multicasts[message] : nil }
    func address(of message: Int) -> String? { message < addresses.count ? addresses[message] : nil }
    var multicastCopies: Int { multicasts.count { $0 != nil } }

    package func withMarks(of other: RunNotes) -> RunNotes {
        var notes: RunNotes = self
        notes.marks = other.marks
        return notes
    }
}

// MARK: As JSON

extension RunNotes {
    var json: String {
        let concepts = concepts.map {
            JSONText.object([("page", JSONText.string($0.page)), ("question", JSONText.string($0.question))])
        }
        let phases = phases.map { phase in
            let words = JSONText.array(phase.words.map { JSONText.string($0) })
            return JSONText.object([("name", JSONText.string(phase.name)), ("words", words)])
        }
        let marks = marks.map {
            JSONText.object([("event", "\($0.event)"), ("text", JSONText.string($0.text))])
        }
        return JSONText.object([
            ("verdict", JSONText.string(verdict)), ("concepts", JSONText.array(concepts)),
            ("phases", JSONText.array(phases)), ("marks", JSONText.array(marks)),
            ("hasOwnTimestamps", "\(hasOwnTimestamps)"),
        ])
    }

    /// A run can be read without its notes, so what is missing or malformed is left out.
    init(_ form: Form?) {
        guard let fields = form?.fields else { return }
        func objects(_ name: String) -> [[String: Form]] { (fields[name]?.items ?? []).compactMap(\.fields) }
        verdict = fields["verdict"]?.text
        concepts = objects("concepts").map { Concept($0["page"]?.text ?? "", $0["question"]?.text ?? "") }
        phases = objects("phases").map {
            Phase($0["name"]?.text ?? "", $0["words"]?.items?.compactMap(\.text) ?? [])
        }
        marks = objects("marks").compactMap { mark in
            mark["event"]?.number.map { Mark(event: $0, text: mark["text"]?.text ?? "") }
        }
        hasOwnTimestamps = fields["hasOwnTimestamps"]?.text == "true"
    }
}

import Linearizability
import Synchronization
import TextForms

/// A model that a program in any language gives, by lines of JSON. docs/guides/histories.md has their members.
///
/// ```
///   checker                                                      program
///      │◀──────────────── {"initial": 0, "changes": ["add"], "reads": ["read"]} │
///      │ {"state": 0, "f": "add", "argument": 2, "answer": 2, "open": false …} ▶│
///      │◀────────────────────────────────────────────────────────────────── [2] │  the next states; [] for none
/// ```
final class ProgramModel: Sendable {
    typealias Fault = LineDialogue.Fault

    /// Of questions and answers that are remembered; beyond it all are forgotten.
    private static let rememberedBytes = 64 << 20

    private struct State {
        let dialogue: LineDialogue
        var answers: [String: [String]] = [:]
        var bytes = 0
        /// After it the program is asked no more.
        var fault: Fault?
    }

    private let state: Mutex<State>
    private let name: String
    private let initial: String
    private let changes: [String]
    private let reads: [String]
    private let isDeterministic: Bool
    private let isPartitioned: Bool

    /// Starts the program, which ends with this value. Throws when its first line does not say what the model
    /// is.
    init(_ command: String, patience: Duration) throws(Fault) {
        let line: String
        do {
            state = Mutex(State(dialogue: try LineDialogue(command, patience: patience)))
            line = try state.withLock { state throws(Fault) in try state.dialogue.hear() }
        } catch { throw Fault(description: "the model's program \(error)") }
        let greeting = try Greeting(line)
        name = greeting["name"]?.text ?? "your model"
        initial = greeting["initial"]?.json ?? "null"
        changes = try greeting.functions("changes")
        reads = try greeting.functions("reads")
        isDeterministic = try greeting.isTrue("deterministic")
        isPartitioned = try greeting.isTrue("partition")
    }

    var model: HistoryModel {
        let partition: @Sendable (RecordedOperation) -> String? = { self.isPartitioned ? $0.key : nil }
        guard isDeterministic else {
            return HistoryModel(
                name: name, anyOf: [initial], changes: changes, reads: reads, partition: partition,
                steps: { self.states(after: $1, in: $0) })
        }
        return HistoryModel(
            name: name, initial: initial, changes: changes, reads: reads, partition: partition,
            step: { self.states(after: $1, in: $0).first })
    }

    /// Throws when the program has failed. From then on it has allowed no step, so that a search ends soon
    /// and says nothing true.
    func vouch() throws(Fault) {
        if let fault = state.withLock({ $0.fault }) { throw fault }
    }

    private func states(after operation: RecordedOperation, in current: String) -> [String] {
        let question = JSONText.object([
            ("state", current), ("process", "\(operation.process)"),
            ("f", JSONText.string(operation.function)),
            ("key", Form(value: operation.key).json), ("argument", Form(value: operation.argument).json),
            ("answer", Form(value: operation.answer).json), ("open", "\(operation.isOpen)"),
        ])
        return state.withLock { state in
            guard state.fault == nil else { return [] }
            if let known = state.answers[question] { return known }
            do throws(Fault) {
                try state.dialogue.tell(question)
                let line = try state.dialogue.hear()
                let next = try states(in: line)
                if reads.contains(operation.function), next.contains(where: { $0 != current }) {
                    throw Fault(description: "has it among its reads, and changes \(current) to \(line)")
                }
                if state.bytes > Self.rememberedBytes { (state.answers, state.bytes) = ([:], 0) }
                state.answers[question] = next
                state.bytes += question.utf8.count + line.utf8.count
                return next
            } catch {
                state.fault = Fault(
                    description:
                        "asked about \(operation.shortText) of line \(operation.line), the model's program \(error)"
                )
                return []
            }
        }
    }

    private func states(in line: String) throws(Fault) -> [String] {
        let form = Form(whole: line)
        if let reason = form?.members.first(where: { $0.name == "error" })?.value.text {
            throw Fault(description: "says: \(reason)")
        }
        guard case .list(let states)? = form else {
            throw Fault(description: "answers \"\(line.prefix(80))\", which is no array of next states")
        }
        guard states.count <= 1 || !isDeterministic else {
            throw Fault(
                description: "gives \(states.count) states, and its first line lacks \"deterministic\": false"
            )
        }
        return states.map(\.json)
    }
}

/// The first line of a program.
private struct Greeting {
    private static let names = ["initial", "changes", "reads", "name", "deterministic", "partition"]

    private let members: [(name: String, value: Form)]

    init(_ line: String) throws(LineDialogue.Fault) {
        members = Form(whole: line)?.members ?? []
        if let other = members.first(where: { !Self.names.contains($0.name) }) {
            throw Self.fault(
                "has \"\(other.name)\", which means nothing\(NearestName.hint(other.name, in: Self.names))")
        }
        guard self["initial"] != nil, self["changes"] != nil else {
            throw Self.fault("is \"\(line.prefix(80))\", and no object with \"initial\" and \"changes\"")
        }
    }

    subscript(name: String) -> Form? { members.first { $0.name == name }?.value }

    func functions(_ name: String) throws(LineDialogue.Fault) -> [String] {
        guard case .list(let parts) = self[name] ?? .list([]) else {
            throw Self.fault("needs an array for \"\(name)\"")
        }
        return parts.compactMap(\.text)
    }

    /// True unless it says otherwise.
    func isTrue(_ name: String) throws(LineDialogue.Fault) -> Bool {
        guard let truth = Bool(self[name]?.text ?? "true") else {
            throw Self.fault("needs true or false for \"\(name)\"")
        }
        return truth
    }

    private static func fault(_ words: String) -> LineDialogue.Fault {
        LineDialogue.Fault(description: "the first line of the model's program \(words)")
    }
}

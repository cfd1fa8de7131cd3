import Automata
import Simulation
import SpaceTime

/// Participants that a scenario moves, and the record of what they do.
///
/// A scenario gives a process an input with `step`, makes of the result what it means for its story, and writes that down with
/// `note`, which sends the messages on their way.
struct WatchedProcesses<Process: Participant> {
    /// A message on its way.
    struct Letter {
        let message: Process.Message
        let from: Int
        let to: Int
        /// In the recorded run; nil where it is left out of that.
        let number: Int?
    }

    /// What came of an input.
    struct Step {
        let index: Int
        fileprivate let receiving: Int?
        fileprivate(set) var reports: [Process.Report] = []
        fileprivate(set) var sent: [(to: Int, message: Process.Message)] = []
    }

    let names: [ProcessID]
    private(set) var processes: [Process]
    private(set) var crashed: Int?
    private(set) var letters: [Letter] = []
    /// How many of the oldest letters may be next.
    private let disorder: Int
    var random: SeededRandom
    var recorder: SpaceTimeRecorder

    /// Processes are called 1, 2 and so on.
    init(
        _ count: Int, titled title: String, disorder: Int = 4, random: SeededRandom,
        _ make: (_ name: ProcessID, _ all: [ProcessID]) -> Process
    ) {
        let names = (1...count).map { ProcessID(UInt64($0)) }
        self.names = names
        self.disorder = disorder
        self.random = random
        processes = names.map { make($0, names) }
        recorder = SpaceTimeRecorder(title: title, processes: names.map(\.description))
    }

    var staying: [Int] { names.indices.filter { $0 != crashed } }

    /// Who crashes stays away, so that what it keeps bears on nothing.
    mutating func step(_ index: Int, _ input: Process.Input, receiving: Int? = nil) -> Step {
        var step = Step(index: index, receiving: receiving)
        var outputs: [Process.Output] = []
        processes[index].step(input, at: .zero, into: &outputs)
        for output in outputs {
            switch output {
            case .send(let message, let receiver): step.sent.append((Int(receiver.rawValue) - 1, message))
            case .report(let report): step.reports.append(report)
            case .setTimer, .keep: break
            }
        }
        return step
    }

    mutating func step(receiving letter: Letter) -> Step {
        step(letter.to, .received(letter.message, from: names[letter.from]), receiving: letter.number)
    }

    /// Does more in the same event, which is told by what the process reports last.
    mutating func goOn(_ step: inout Step, _ input: Process.Input) {
        let more = self.step(step.index, input)
        step.reports = more.reports
        step.sent += more.sent
    }

    /// Returns the numbers of what was sent in the recorded run.
    ///
    /// - Parameter label: what kind of message it is, and what stands at its arrow. Nil leaves it out of the record.
    @discardableResult
    mutating func note(
        _ step: Step, _ kind: SpaceTimeRun.Event.Kind, _ sentence: String, state: String,
        details: [SpaceTimeRun.Detail] = [],
        label: (Process.Message) -> (SpaceTimeRun.Message.Kind, String)?
    ) -> [Int?] {
        let sending = step.sent.map { receiver, message in
            label(message).map { SpaceTimeRecorder.Sending(to: receiver, $0.0, $0.1) }
        }
        var noted = recorder.note(
            step.index, kind, sentence, receiving: step.receiving, sending: sending.compactMap { $0 },
            state: state, details: details)[...]
        let numbers = sending.map { $0 == nil ? nil : noted.popFirst() }
        post(step, numbers)
        return numbers
    }

    /// Sends the messages on their way, and leaves the event out of the record.
    mutating func skip(_ step: Step) { post(step, step.sent.map { _ in nil }) }

    private mutating func post(_ step: Step, _ numbers: [Int?]) {
        for (sent, number) in zip(step.sent, numbers) {
            letters.append(Letter(message: sent.message, from: step.index, to: sent.to, number: number))
        }
    }

    /// Takes one that arrives next: mostly in order, as networks are.
    mutating func nextLetter() -> Letter? {
        letters.isEmpty ? nil : letters.remove(at: random.index(min(letters.count, disorder)))
    }

    /// Takes the oldest of these.
    mutating func nextLetter(where isMeant: (Letter) -> Bool) -> Letter? {
        letters.firstIndex(where: isMeant).map { letters.remove(at: $0) }
    }

    /// - Parameter losing: of what it sent and is still on its way, only that arrives which the coin lets.
    mutating func crash(_ index: Int, losing: Bool, _ sentence: String) {
        crashed = index
        recorder.note(index, .crash, sentence, state: "crashed")
        guard losing else { return }
        var left: [Letter] = []
        for letter in letters where letter.from != index || random.coin() { left.append(letter) }
        letters = left
    }
}

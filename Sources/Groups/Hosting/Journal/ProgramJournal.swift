import Automata
import GlobalSnapshot
import NIOCore
import RollbackRecovery

/// Writes down what the application of a process does, and what it takes of what it was told: with the state that it hands in
/// for a snapshot that makes the cut between two of its events.
///
/// A message is named by its channel, how often both ends have gone back, and its number there since.
final class ProgramJournal {
    private let journal: Journal
    /// What the application has not taken, in order.
    private var told = FIFO<ProgramEvent>()
    private var returns: [ProcessID: Int] = [:]
    private var asked: SnapshotID?

    init?(of host: SocketHost) throws {
        guard let journal = try Journal(of: host) else { return nil }
        self.journal = journal
    }

    /// Under another name, after it was excluded.
    func begins() { (told, returns, asked) = (FIFO(), [:], nil) }

    func tells(_ news: ProgramNews) {
        let me = journal.me
        switch news {
        case .event(let event, _): told.append(event)
        case .waits(let waits):
            journal.note(waits ? "\(me) waits for the others" : "\(me) need not wait any more", isStep: true)
        case .excluded: journal.note("\(me) was excluded, and joins again")
        case .finalStateWanted: break
        }
    }

    /// Before the process is given the request.
    func does(_ request: RecoverableProcess.Request, _ process: RecoverableProcess?) {
        guard let process else { return }
        let me = journal.me
        switch request {
        case .send(let payload, let receiver):
            let label = Journal.label(payload)
            let event = "\(me) sends \"\(label)\" to \(journal.name(of: receiver))"
            guard returns[receiver] != nil else { return journal.note("\(event), who is gone", isStep: true) }
            let message = name(of: receiver, ChannelID(from: process.process, to: receiver), process)
            journal.note(
                event, isStep: true,
                sent: .init(message: message, receivers: [receiver.description], label: label))
        case .taken: if let event = told.popFirst() { takes(event, process) }
        case .recorded(let id, let state):
            guard let asked, asked == id else { return }
            self.asked = nil
            journal.note("\(me) records its state \"\(Journal.label(state))\"", cut: name(asked))
        case .done: asked = nil
        case .goBack, .snapshot, .leave: break
        }
    }

    private func takes(_ event: ProgramEvent, _ process: RecoverableProcess) {
        let me = journal.me
        asked = nil
        switch event {
        case .installed(let view):
            let others = view.members.filter { $0 != process.process }
            returns = Dictionary(uniqueKeysWithValues: others.map { ($0, returns[$0] ?? 0) })
            journal.note("\(me) is one of \(view.members.map(journal.name).joined(separator: ", "))")
        case .received(let payload, let sender):
            let message = name(of: sender, ChannelID(from: sender, to: process.process), process)
            journal.note(
                "\(me) receives \"\(Journal.label(payload))\" from \(journal.name(of: sender))", isStep: true,
                received: message)
        case .stateWanted(let id): asked = id
        case .wentBack(let state):
            for other in returns.keys { returns[other]? += 1 }
            journal.note("\(me) goes back to \"\(Journal.label(state))\"")
        }
    }

    /// Of the next message in a channel between this process and another.
    private func name(of other: ProcessID, _ channel: ChannelID, _ process: RecoverableProcess) -> String {
        "\(channel).\(returns[other] ?? 0).\(process.count(in: channel) + 1)"
    }

    private func name(_ snapshot: SnapshotID) -> String { "\(snapshot)" }

    func completed(_ snapshot: RecordedSnapshot, _ took: TimeSpan) {
        journal.note(
            "\(journal.me) has a snapshot of all, after \(took)", isStep: true, completed: name(snapshot.id))
    }

    func failed(_ reason: SnapshotAbortion) {
        journal.note("\(journal.me) gets no snapshot: \(reason)", isStep: true)
    }

    func end() -> EventLoopFuture<Void> {
        journal.note("\(journal.me) ends", isStep: true)
        return journal.flush()
    }
}

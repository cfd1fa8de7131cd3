import Automata
import GroupCommunication
import Multicast
import NIOCore

/// Writes down what a member of a group multicasts, and what its application is told.
///
/// A multicast is named by its view, its sender and its number there, as everybody knows it.
final class GroupJournal {
    private let journal: Journal
    /// In which this process multicasts, and how much it has.
    private var view = View(number: 0, members: [])
    private var count: UInt64 = 0
    /// To which belongs what the application is told: the same, or where it waits for the group's state, one before it.
    private var toldView: UInt64 = 0

    init?(of host: SocketHost) throws {
        guard let journal = try Journal(of: host) else { return nil }
        self.journal = journal
    }

    func installed(_ view: View) { (self.view, count) = (view, 0) }

    private func name(_ view: UInt64, _ sender: ProcessID, _ number: UInt64) -> String {
        "\(view).\(sender).\(number)"
    }

    func multicasts(_ payloads: PackedPayloads) { payloads.forEach(multicasts) }

    private func multicasts(_ payload: Payload) {
        count += 1
        let label = Journal.label(payload)
        journal.note(
            "\(journal.me) multicasts \"\(label)\"", isStep: true,
            sent: .init(
                message: name(view.number, journal.host.me, count),
                receivers: view.members.map(\.description), label: label))
    }

    func says(_ predicate: String) { journal.note("\(journal.me) \(predicate)") }

    func told(_ event: GroupEvent) {
        let me = journal.me
        switch event {
        case .installed(let view, as: _):
            toldView = view.number
            let names = view.members.map(journal.name).joined(separator: ", ")
            journal.note("\(me) installs view \(view.number): \(names)")
        case .delivered(let id, let payload):
            let sender = id.sender == journal.host.me ? "its own" : "\(journal.name(of: id.sender))'s"
            journal.note(
                "\(me) delivers \(sender) \"\(Journal.label(payload))\"",
                received: name(toldView, id.sender, id.number))
        case .stateWanted(let question):
            journal.note(
                "\(me) is asked for its state, for \(journal.name(of: question.receiver))", isStep: true)
        case .state(let state): journal.note("\(me) takes over the state \"\(Journal.label(state))\"")
        case .waits(let waits):
            journal.note(waits ? "\(me) waits for the others" : "\(me) need not wait any more", isStep: true)
        case .excluded: journal.note("\(me) was excluded, and joins again")
        }
    }

    func end() -> EventLoopFuture<Void> {
        journal.note("\(journal.me) ends", isStep: true)
        return journal.flush()
    }
}

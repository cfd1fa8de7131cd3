import Automata
import GroupCommunication
import ModelChecking
import Multicast

/// Shows timestamps, deliveries and buffered multicasts.
extension Narrator {
    private static func vector(_ ids: [MulticastID], _ group: [ProcessID]) -> String {
        "[" + group.sorted().map { member in "\(ids.count { $0.sender == member })" }.joined(separator: ",")
            + "]"
    }

    private static func list(_ ids: some Sequence<MulticastID>) -> String {
        ids.map(\.description).joined(separator: ", ")
    }

    private static func state(_ vector: String, buffered: [MulticastID]) -> String {
        ", vector \(vector)" + (buffered.isEmpty ? "" : ", buffered \(list(buffered))")
    }

    private static func explanation(
        delivered: ArraySlice<MulticastID>, buffered: [MulticastID], vector: String
    ) -> (clauses: [String], mark: String?) {
        var clauses: [String] = delivered.isEmpty ? [] : ["it delivers \(list(delivered))"]
        if !buffered.isEmpty { clauses.append("it buffers \(list(buffered))") }
        return (clauses, !delivered.isEmpty ? vector : buffered.isEmpty ? nil : "buffered")
    }

    static func causalOrder() -> Narrator where P == CausalProcess {
        var narrator = Narrator()
        narrator.state = { state(vector($0.log, $0.order.group), buffered: $0.order.heldBack) }
        narrator.explain = { step in
            explanation(
                delivered: step.after.log.dropFirst(step.before.log.count),
                buffered: step.after.order.heldBack.filter { !step.before.order.heldBack.contains($0) },
                vector: vector(step.after.log, step.view.processes))
        }
        return narrator
    }

    static func multicast<Member>(_ kind: MulticastSystem.Kind) -> Narrator
    where P == MulticastProcess<Member> {
        var narrator = Narrator()
        narrator.state = { state(vector($0.delivered, $0.others + [$0.name]), buffered: $0.member.heldBack) }
        narrator.label = { message, view in
            guard let (id, viewNumber) = data(in: message, view) else { return nil }
            let label: String = (viewNumber > 0 ? "v\(viewNumber) " : "") + "data(\(id))"
            let sent = view[id.sender].multicasts.filter { $0.view == viewNumber }.dropFirst(
                Int(id.number) - 1)
            guard kind == .causal || kind == .viewsCausal, let causes = sent.first?.causes else {
                return label
            }
            let own = [MulticastID](repeating: id, count: Int(id.number))
            return "\(label) \(vector(causes.filter { $0.sender != id.sender } + own, view.processes))"
        }
        narrator.explain = { step in
            var buffered: [MulticastID] = step.after.member.heldBack.filter {
                !step.before.member.heldBack.contains($0)
            }
            // The transport buffers a multicast that overtook another, before the ordering layer sees it.
            if let message = step.received, let (id, view) = data(in: message, step.view),
                let entry = step.after.log.last,
                entry.view == view, !entry.delivered.contains(id), !buffered.contains(id)
            {
                buffered.append(id)
            }
            return explanation(
                delivered: step.after.delivered.dropFirst(step.before.delivered.count), buffered: buffered,
                vector: vector(step.after.delivered, step.view.processes))
        }
        return narrator
    }

    /// The application's multicast in a message, and the number of its view.
    private static func data<Member>(
        in message: P.Message, _ system: SystemView<P>
    ) -> (id: MulticastID, view: UInt64)? where P == MulticastProcess<Member> {
        func item(_ message: P.Message) -> (id: MulticastID, view: UInt64)? {
            guard case .member(let inner) = message else { return nil }
            if case .data(let id, _)? = inner as? MulticastMessage { return (id, 0) }
            guard case .multicast(let view, .data(let id, let item))? = inner as? GroupMessage else {
                return nil
            }
            return ViewOrder.describe(item).isEmpty ? (id, view) : nil
        }
        guard let (id, view) = item(message) else { return nil }
        // A sender's stream also numbers its proposals and sequence numbers, which deliveries do not count.
        let stream: [MulticastID] = system.messages.compactMap { item($0.message) }.filter { $0.view == view }
            .map(\.id)
        let number: Int = Set(stream).count { $0.sender == id.sender && $0.number <= id.number }
        return (MulticastID(sender: id.sender, number: UInt64(max(1, number))), view)
    }
}

extension MulticastSystem.Kind {
    /// Describes a message without its encoded payload.
    func describe(_ message: some CustomStringConvertible) -> String {
        if case .data(let id, _)? = message as? MulticastMessage { return "data(\(id))" }
        guard case .multicast(let view, .data(_, let item))? = message as? GroupMessage,
            case let text = ViewOrder.describe(item), !text.isEmpty
        else { return message.description }
        return "v\(view) \(order == .agreed ? "proposal" : "order")(\(text))"
    }
}

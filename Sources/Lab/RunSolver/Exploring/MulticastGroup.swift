/// The state of all processes of FIFO or causal multicast, from which a search continues.
struct MulticastGroup: Sendable {
    struct Message {
        let name: String
        let sender: Int
        let stamp: [Int]
        /// What its sender had delivered. This is kept apart from the timestamp, which a flawed protocol gets wrong.
        let causes: [Int]
    }

    private var queues: [HoldBackQueue]
    /// In the order of sending.
    private(set) var messages: [Message] = []
    private(set) var delivered: [[Int]]
    private(set) var held: [[Int]]
    /// By process, the events after the typed ones.
    private(set) var added: [[String]]
    /// The first delivery that breaks causal order.
    private(set) var violation: (process: Int, message: Int, cause: Int)?

    /// The state after the typed run. An observer is one more process, which has received nothing.
    init(after run: TypedRun, isCausal: Bool, hasObserver: Bool = false) {
        let padding: [Int] = hasObserver ? [0] : []
        queues = (0..<run.processes.count + padding.count).map {
            HoldBackQueue(
                process: $0, initial: run.initialVector(of: $0) + padding, isCausal: isCausal,
                without: isCausal ? run.text.rule : nil)
        }
        (delivered, held, added) = (queues.map { _ in [] }, queues.map { _ in [] }, queues.map { _ in [] })
        for event in run.schedule.map({ run.events[$0] }) {
            if case .send(let number) = event.action, run.messages[number].isMulticast {
                send(run.messages[number].name, from: event.process)
            } else if case .receive(let number) = event.action,
                let message = missing(at: event.process).first(where: {
                    messages[$0].name == run.messages[number].name
                })
            {
                receive(message, at: event.process)
            }
        }
        added = queues.map { _ in [] }
    }

    func missing(at process: Int) -> [Int] {
        messages.indices.filter { !delivered[process].contains($0) && !held[process].contains($0) }
    }

    mutating func send(_ name: String, from process: Int) {
        messages.append(
            Message(name: name, sender: process, stamp: queues[process].send(), causes: delivered[process]))
        delivered[process].append(messages.count - 1)
        added[process].append("multicast \(name)")
    }

    mutating func receive(_ message: Int, at process: Int) {
        held[process].append(message)
        added[process].append("receive \(messages[message].name.quotedIfNeeded)")
        for next in queues[process].receive(
            message, stamped: messages[message].stamp, from: messages[message].sender)
        {
            if violation == nil,
                let cause = messages[next].causes.first(where: { !delivered[process].contains($0) })
            {
                violation = (process, next, cause)
            }
            held[process].removeAll { $0 == next }
            delivered[process].append(next)
        }
    }

    func receiving(_ message: Int, at process: Int) -> MulticastGroup {
        var next: MulticastGroup = self
        next.receive(message, at: process)
        return next
    }

    func rows(after run: TypedRun) -> [[String]] { zip(run.writtenRows + [[]], added).map(+) }
}

/// Whether a run of unicasts could happen with synchronous communication, in which a send and its receive are one step.
struct Crowns {
    let clocks: ClockSolver

    /// Nil unless each message is received once, by its only receiver.
    var answer: Solution.Answer? {
        let run: TypedRun = clocks.run
        let receives: [[Int]] = run.messages.indices.map { message in
            run.events.indices.filter { run.events[$0].action == .receive(message) }
        }
        guard !receives.isEmpty,
            zip(run.messages, receives).allSatisfy({ $0.receivers.count == 1 && $1.count == 1 })
        else { return nil }
        let question: String = "Realizable with synchronous communication"
        var (rest, order): ([Int], [Int]) = (Array(run.messages.indices), [])
        func blocker(of message: Int) -> Int? {
            rest.first { $0 != message && clocks.happensBefore(run.messages[$0].event, receives[message][0]) }
        }
        while let place = rest.firstIndex(where: { blocker(of: $0) == nil }) {
            order.append(rest.remove(at: place))
        }
        guard var message = rest.first else {
            return .init(
                question, "yes", "Each message can arrive at once, in the order \(run.names(order)).")
        }
        var path: [Int] = []
        while !path.contains(message), let next = blocker(of: message) {
            path.append(message)
            message = next
        }
        let crown: [Int] = path.drop { $0 != message }.reversed()
        return .init(
            question, "no",
            "\(run.names(crown)) form a crown: the send of each happens before the receive of the next, in a cycle."
        )
    }
}

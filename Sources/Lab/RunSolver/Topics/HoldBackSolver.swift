/// FIFO and causal multicast, from `CausalOrder`. For FIFO order, a timestamp carries only the sequence number.
struct HoldBackSolver {
    private let run: TypedRun
    private let isCausal: Bool
    private var cores: [HoldBackQueue]
    private var stamps: [Int: [Int]] = [:]
    private var log: DeliveryLog
    private var sends: [Solution.Answer] = []
    private var receives: [[Solution.Answer]]

    init(_ run: TypedRun, isCausal: Bool) {
        (self.run, self.isCausal) = (run, isCausal)
        cores = run.processes.indices.map {
            HoldBackQueue(
                process: $0, initial: run.initialVector(of: $0), isCausal: isCausal,
                without: isCausal ? run.text.rule : nil)
        }
        log = DeliveryLog(run)
        receives = run.processes.map { _ in [] }
        for index in run.schedule {
            log.now = run.events[index].statement.time
            if case .send(let message) = run.events[index].action, run.messages[message].isMulticast {
                send(message, index)
            } else if let message = log.arriving(in: index),
                run.messages[message].sender != run.events[index].process
            {
                receive(message, index)
            }
        }
    }

    private func vector(_ process: Int) -> [Int] { cores[process].vector }

    private mutating func send(_ message: Int, _ index: Int) {
        let (process, name): (Int, String) = (run.events[index].process, run.messages[message].name)
        let before: String = vector(process).vector
        stamps[message] = cores[process].send()
        let number: Int = vector(process)[process]
        let after: String = vector(process).vector
        let reason: String = "\(run.processes[process]) adds 1 to its own entry of \(before)"
        sends.append(
            isCausal
                ? .init("Timestamp of \(name)", after, "\(reason).", form: "vector")
                : .init(
                    "Sequence number of \(name)", "\(number)", "\(reason), and then has \(after).",
                    form: "number"))
        log.sketch.annotate(message: message, with: isCausal ? after : "#\(number)")
        log.sketch.steps[index].answers = [after]
        log.deliver([message], at: process, on: name, event: nil)
    }

    private mutating func receive(_ message: Int, _ index: Int) {
        guard let carried = stamps[message] else { return }
        let (process, sender, name): (Int, Int, String) = (
            run.events[index].process, run.messages[message].sender, run.messages[message].name
        )
        let before: [Int] = vector(process)
        let number: Int = carried[sender]
        let delivered: [Int] = cores[process].receive(message, stamped: carried, from: sender)
        var reason: String =
            """
            \(name) carries \(isCausal ? carried.vector : "#\(number)") and \
            \(run.processes[process]) has \(before.vector)
            """
        log.sketch.steps[index].answers = [vector(process).vector]
        if delivered.isEmpty, number <= before[sender], run.text.rule == nil {
            reason += ", so it is discarded as a duplicate."
        } else if delivered.isEmpty {
            let missing: [Int] = run.multicasts.filter { other in
                let (origin, number) = (
                    run.messages[other].sender, stamps[other]?[run.messages[other].sender] ?? 0
                )
                return other != message && (isCausal || origin == sender) && number > before[origin]
                    && number <= carried[origin]
            }
            let awaited: String =
                run.initialVectors.isEmpty
                ? run.names(missing)
                : cores[process].missing(before: carried, from: sender, names: run.processes)
            reason += ", so \(awaited) must be delivered first."
            log.buffer(message, at: process, because: reason)
            log.sketch.steps[index].answers.append("\(name) buffered")
        } else {
            reason +=
                isCausal && run.text.rule(of: .causal) != nil
                ? ". It passes the remaining check, so it is delivered."
                : """
                . It is the next from \
                \(run.processes[sender])\(isCausal ? " and no other entry is ahead" : ""), so it is \
                delivered.
                """
            if delivered.count > 1 { reason += " That releases \(run.names(Array(delivered.dropFirst())))." }
            log.deliver(delivered, at: process, on: name, event: delivered.count > 1 ? index : nil)
        }
        receives[process].append(
            .init(
                "\(run.processes[process]) after receiving \(name)", vector(process).vector, reason,
                form: "vector"))
    }

    var section: Solution.Section {
        let rule: String =
            isCausal && run.text.rule(of: .causal) != nil
            ? "A multicast is delivered as soon as it passes the remaining check."
            : "A multicast is delivered as soon as "
                + (isCausal
                    ? "all that its timestamp counts have been." : "its sender's earlier ones have been.")
        let ends: [Solution.Answer] = cores.indices.map {
            .init(
                "Final vector of \(run.processes[$0])", vector($0).vector,
                "It counts the delivered multicasts of each sender.")
        }
        return Solution.Section(
            topic: isCausal ? .causal : .fifo,
            assumptions:
                """
                Vectors have the entries [\(run.processes.listed)], start at \(run.initialVectorsText) and count delivered \
                multicasts. A sender delivers its own multicast at once.
                """,
            answers: [sends, Array(receives.joined()), log.answers(rule: rule, asksBuffered: true), ends]
                .flatMap { $0 }, sketch: log.sketch)
    }
}

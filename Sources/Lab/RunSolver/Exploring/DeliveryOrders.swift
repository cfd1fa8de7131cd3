/// Answers `explore: orders`: the delivery orders that each guarantee allows in a partial run.
struct DeliveryOrders {
    /// The multicasts that one process still lacks arrive in every order.
    private struct Arrivals: Continuations {
        let start: MulticastGroup
        let process: Int

        func key(of state: MulticastGroup) -> [Int] { state.delivered[process] + [-1] + state.held[process] }

        func successors(of state: MulticastGroup) -> [MulticastGroup] {
            let all: [MulticastGroup] = state.missing(at: process).map { state.receiving($0, at: process) }
            // With an empty buffer, an early arrival gives no order that a later one does not give.
            return state.held[process].isEmpty ? all.filter { $0.held[process].isEmpty } : all
        }

        func outcome(of state: MulticastGroup) -> String? {
            state.delivered[process].count == state.messages.count
                ? state.delivered[process].map { state.messages[$0].name }.listed : nil
        }
    }

    private let run: TypedRun

    init(_ run: TypedRun) throws {
        self.run = run
        guard !run.messages.isEmpty,
            run.ordersByChannel || run.messages.allSatisfy(\.isMulticast),
            run.views.isEmpty, run.initialVectors.isEmpty, run.lost.isEmpty,
            !run.processes.indices.contains(where: run.crashes)
        else {
            throw RunError(
                run.text[.explore]?.line,
                "to list delivery orders, leave out views, crashes, drops, initial vectors, and unicasts among multicasts to all processes"
            )
        }
    }

    var section: Solution.Section {
        let groups = Set<[Int]>(run.messages.indices.map(run.group))
        let hasTotalOrders: Bool = run.isOneGroup || groups.count == 1
        var answers: [Solution.Answer] = [false, true].flatMap {
            run.ordersByChannel ? byChannel(isCausal: $0) : holdBack(isCausal: $0)
        }
        if hasTotalOrders { answers += [false, true].map(total) }
        var notes: String =
            hasTotalOrders ? "" : " Total orders are listed only if all messages have the same receivers."
        if run.events.contains(where: { [.deliver, .buffer].contains($0.statement.verb) }) {
            notes +=
                " FIFO and causal order take the first line with a message as its arrival, and decide when to deliver it."
        }
        return Solution.Section(
            topic: .order,
            assumptions: """
                The run is partial, and every message eventually reaches its receivers. Under FIFO and causal \
                order, a sender delivers its own multicast at once, and missing copies arrive after their \
                receiver's last event. Under total order, each typed receive is a delivery, and the other \
                deliveries, including a sender's own, happen at any point.\(notes)
                """,
            answers: answers, sketch: Sketch(run))
    }

    private func byChannel(isCausal: Bool) -> [Solution.Answer] {
        let solver = ChannelOrderSolver(run, rule: isCausal ? .causal : .fifo)
        let groups: [[Int]] = run.messages.indices.map(run.group)
        return Set(groups.joined()).sorted().map { process in
            let done: [Int] = solver.log.delivered[process]
            let all: [Int] =
                done + groups.indices.filter { groups[$0].contains(process) && !done.contains($0) }
            let predecessors: [[Int]] = all.indices.map { place in
                all.indices.filter {
                    $0 < min(place, done.count) || solver.counted[all[place]].contains(all[$0])
                }
            }
            return OutcomeSearch(
                LinearExtensions(names: all.map { run.messages[$0].name }, predecessors: predecessors),
                limit: run.text.searchLimit
            )
            .answer(
                "\(isCausal ? "Causal" : "FIFO") orders at \(run.processes[process])",
                "The guarantee allows these after what it has delivered so far."
            ) { _ in nil }
        }
    }

    private func holdBack(isCausal: Bool) -> [Solution.Answer] {
        let group = MulticastGroup(after: run, isCausal: isCausal, hasObserver: true)
        let count: Int = run.processes.count
        return ([count] + run.processes.indices).map { process in
            let observer: String? = process == count ? run.processes.unused(1) { "Observer\($0)" }[0] : nil
            return OutcomeSearch(Arrivals(start: group, process: process), limit: run.text.searchLimit)
                .answer(
                    "\(isCausal ? "Causal" : "FIFO") orders"
                        + (observer == nil ? " at \(run.processes[process])" : ""),
                    observer == nil
                        ? "These continue its typed events."
                        : "The guarantee allows these at a process that only receives."
                ) {
                    run.written(
                        rows: $0.rows(after: run), showing: isCausal ? .causal : .fifo, adding: observer)
                }
        }
    }

    private func total(isFIFO: Bool) -> Solution.Answer {
        var predecessors: [[Int]] = run.messages.map { _ in [] }
        for process in run.processes.indices {
            var (delivered, sent): ([Int], [Int]) = ([], [])
            for event in run.events where event.process == process {
                if case .send(let message) = event.action {
                    predecessors[message] += delivered + (isFIFO ? sent : [])
                    sent.append(message)
                } else if let message = event.delivered {
                    predecessors[message] += delivered
                    delivered.append(message)
                }
            }
        }
        return OutcomeSearch(
            LinearExtensions(names: run.messages.map(\.name), predecessors: predecessors),
            limit: run.text.searchLimit
        ).answer(
            isFIFO ? "FIFO-total orders" : "Total orders",
            isFIFO
                ? "These total orders also keep each sender's order, which makes them causal."
                : "All processes share one order, which must agree with the typed deliveries.",
            run: written)
    }

    private func written(_ total: [Int]) -> String {
        let rows: [[String]] = run.processes.indices.map { process in
            let order: [Int] = total.filter { run.messages[$0].receivers.contains(process) }
            let deliveries: [String] = order.map { "deliver \(run.messages[$0].name.quotedIfNeeded)" }
            var (row, done): ([String], Int) = ([], 0)
            for index in run.events(of: process) {
                if case .send = run.events[index].action {
                    row.append(run.written(index))
                } else if let place = run.events[index].delivered.flatMap(order.firstIndex) {
                    row += deliveries[done...place]
                    done = place + 1
                }
            }
            return row + deliveries[done...]
        }
        return run.written(rows: rows, showing: .order)
    }
}

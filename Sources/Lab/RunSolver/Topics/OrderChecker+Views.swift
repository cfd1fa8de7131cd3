extension TypedRun {
    /// The views of a process in the order of installation. Nil stands for the initial view.
    func viewHistory(of process: Int) -> [Int?] {
        var history: [Int?] = members(of: nil).contains(process) ? [nil] : []
        for case .view(let view) in events(of: process).map({ events[$0].action }) { history.append(view) }
        return history
    }

    /// Whether another process goes on from this process's last view to a view without it.
    func isExcluded(_ process: Int) -> Bool {
        guard !views.isEmpty, let last = viewHistory(of: process).last else { return false }
        return processes.indices.contains { other in
            viewHistory(of: other).drop { $0 != last }.dropFirst().contains {
                !members(of: $0).contains(process)
            }
        }
    }
}

/// Virtual synchrony with one sequence of views, so that two sides of a partition cannot both continue.
extension OrderChecker {
    var viewViolation: Violation? { membershipViolation ?? duplicate ?? wrongView ?? differentDeliveries }

    private func title(_ view: Int?) -> String {
        view.map { "view \(run.views[$0].name)" } ?? "the initial view"
    }

    private var membershipViolation: Violation? {
        var successors: [Int?: (view: Int, process: Int)] = [:]
        func full(_ view: Int) -> String {
            "\(title(view)) with \(run.views[view].members.map { run.processes[$0] }.listed)"
        }
        for (index, event) in run.events.enumerated() {
            guard case .view(let view) = event.action else { continue }
            guard run.views[view].members.contains(event.process) else {
                return ("\(run.sentence(index)), but is not a member of it.", [index])
            }
            let previous: Int? = run.view(at: index)
            if let other = successors[previous], other.view != view,
                run.members(of: previous).contains(event.process)
            {
                return (
                    """
                    After \(title(previous)), \(run.processes[other.process]) installs \
                    \(full(other.view)), but \(run.processes[event.process]) installs \(full(view)).
                    """,
                    [index]
                )
            }
            if run.members(of: previous).contains(event.process) {
                successors[previous] = (view, event.process)
            }
            for member in run.views[view].members
            where correct.contains(member) && run.first(.view(view), at: member) == nil {
                return (
                    """
                    \(run.processes[event.process]) installs \(full(view)), but its correct member \
                    \(run.processes[member]) never does.
                    """,
                    [index]
                )
            }
        }
        return nil
    }

    private var wrongView: Violation? {
        for (index, event) in run.events.enumerated() {
            guard let message = event.delivered, run.messages[message].isMulticast else { continue }
            let (sent, delivered): (Int?, Int?) = (
                run.view(at: run.messages[message].event), run.view(at: index)
            )
            if sent != delivered {
                return (
                    """
                    \(name(message)) is sent in \(title(sent)), but \(run.processes[event.process]) \
                    delivers it in \(title(delivered)).
                    """,
                    [index]
                )
            }
        }
        return nil
    }

    private var differentDeliveries: Violation? {
        let histories: [[Int?]] = run.processes.indices.map(run.viewHistory)
        for number in run.multicasts {
            let message: TypedRun.Message = run.messages[number]
            let view: Int? = run.view(at: message.event)
            let survivors: [Int] = message.receivers.filter {
                histories[$0].dropLast(correct.contains($0) ? 0 : 1).contains(view)
            }
            guard let lacking = survivors.first(where: { deliveries[$0][number] == nil }) else { continue }
            if let event = survivors.compactMap({ deliveries[$0][number] }).first {
                return (
                    """
                    \(run.processes[run.events[event].process]) delivers \(message.name) in \
                    \(title(view)), but \(run.processes[lacking]) stays in the group without delivering \
                    it.
                    """,
                    [event]
                )
            }
            if survivors.contains(message.sender) {
                return (
                    "\(run.sentence(message.event)) in \(title(view)), and stays in the group without delivering it.",
                    [message.event]
                )
            }
        }
        return nil
    }
}

import Automata
import GroupCommunication
import Multicast
import SpaceTime

/// An auction without an auctioneer: everybody hears the same bids in the same order, so that all know who has won.
enum AuctionScenario {
    static let auction = Scenario(
        "total-auction",
        "Bids in one order for all: everybody finds the same winner, also when the sequencer crashes.",
        [
            ScenarioParameter("processes", .number(3, 2...8), "how many bid"),
            ScenarioParameter("bids", .number(6, 1...60), "how many bids are made"),
            ScenarioParameter(
                "order", .choice("sequencer", MulticastOrder.allCases.map(\.rawValue)),
                "how bids are ordered; fifo and causal are no total order"),
            ScenarioParameter(
                "crash", .flag, "the sequencer, which is the first process, crashes in the midst of it"),
        ]
    ) { setting in
        var watch = AuctionWatch(setting)
        return watch.run()
    }
}

private struct AuctionWatch {
    private struct Bid {
        let amount: Int
        let text: String
    }

    private let bids: Int
    private let crashes: Bool
    private var group: WatchedProcesses<GroupMember>
    private var heard: [[String]]
    private var highest: [Bid?]
    /// Bids that have to wait until the view has changed.
    private var waiting: [[String]]
    private var amount = 10
    private var names: [ProcessID] { group.names }

    init(_ setting: Scenario.Setting) {
        bids = setting.number("bids")
        crashes = setting.has("crash")
        let count = setting.number("processes")
        let order = MulticastOrder(rawValue: setting.text("order")) ?? .sequencer
        group = WatchedProcesses(
            count, titled: "An auction of \(count) in \(order.rawValue) order", random: setting.random
        ) { GroupMember(process: $0, founders: $1, settings: .init(order: order)) }
        heard = group.names.map { _ in [] }
        highest = group.names.map { _ in nil }
        waiting = group.names.map { _ in [] }
    }

    mutating func run() -> Scenario.Outcome {
        for index in names.indices { give(.start, to: index, "\(names[index]) takes part") }
        var made = 0
        var rounds = 0
        while made < bids || !group.letters.isEmpty || !isSettled && rounds < 20 {
            if made == bids, group.letters.isEmpty {
                // What was said too early in a new view comes again.
                rounds += 1
                for index in group.staying {
                    give(.timerFired(.interval), to: index, "\(names[index]) tells how far it has come")
                }
                continue
            }
            if crashes, group.crashed == nil, made > bids / 2 { crash() }
            if made < bids, group.letters.isEmpty || group.random.chance(150_000) {
                made += 1
                bid()
            } else if let letter = group.nextLetter(), letter.to != group.crashed {
                tell(
                    group.step(receiving: letter),
                    "\(names[letter.to]) receives \(Self.words(letter.message)) from \(names[letter.from])",
                    isData: letter.message.isData)
            }
        }
        return judge()
    }

    /// Everybody who is there has heard as many, and nothing is held back.
    private var isSettled: Bool {
        let staying = group.staying
        let first = staying[0]
        return staying.allSatisfy {
            let member = group.processes[$0]
            return heard[$0].count == heard[first].count && member.heldBack.isEmpty
                && member.view == group.processes[first].view
        }
    }

    /// Two may bid the same; then the first counts.
    private mutating func bid() {
        let index = group.random.element(group.staying)
        amount += group.random.coin() ? 5 : 0
        let text = "\(amount) by \(names[index])"
        give(.requested(.multicast(Payload(text))), to: index, "\(names[index]) bids \(amount)")
    }

    private mutating func crash() {
        group.crash(0, losing: true, "\(names[0]) crashes; what it had just sent may be lost")
        for index in group.staying {
            give(
                .requested(.suspect(names[0])), to: index,
                "\(names[index]) does not hear from \(names[0]) any more")
        }
    }

    private static func words(_ message: GroupMessage) -> String {
        if case .multicast(_, .data(let id, let item)) = message {
            return "\(id) \"\(ViewOrder.describe(item))\""
        }
        return message.description
    }

    private mutating func give(_ input: GroupMember.Input, to index: Int, _ sentence: String) {
        tell(group.step(index, input), sentence)
    }

    private mutating func tell(
        _ step: WatchedProcesses<GroupMember>.Step, _ sentence: String, isData: Bool = false
    ) {
        let index = step.index
        var consequences: [String] = []
        for report in step.reports {
            switch report {
            case .delivered(_, let payload):
                consequences.append("hears \"\(payload)\"")
                hear(payload.description, index)
            case .installed(let view): if view.number > 1 { consequences.append("installs \(view)") }
            case .refused(let payload):
                consequences.append("must wait until the view has changed")
                waiting[index].append(payload.description)
            case .ready, .stopped, .waits: break
            }
        }
        let held = group.processes[index].heldBack
        if isData, consequences.isEmpty, !held.isEmpty { consequences.append("holds it back") }
        let isNews = consequences.contains { $0.hasPrefix("hears") || $0.hasPrefix("installs") }
        let other = isNews ? differing(from: index) : nil
        if let other { consequences.append("now has another order than \(names[other])") }
        group.note(
            step, other != nil ? .violation : isNews ? .milestone : .step,
            ([sentence] + consequences).joined(separator: "; it "),
            state: highest[index].map { "highest: \($0.text)" } ?? "no bid yet",
            details: [
                SpaceTimeRun.Detail("held back at \(names[index])", held.map(\.description)),
                SpaceTimeRun.Detail("what \(names[index]) heard", heard[index]),
            ]
        ) { ($0.isMulticast ? .application : .control, Self.words($0)) }
        guard step.reports.contains(.ready) else { return }
        let bids = waiting[index]
        waiting[index] = []
        for text in bids {
            give(
                .requested(.multicast(Payload(text))), to: index,
                "\(names[index]) bids \(text.prefix { $0.isNumber }) now")
        }
    }

    /// Somebody who is there and has heard something else at a place at which this member has heard a bid.
    private func differing(from index: Int) -> Int? {
        group.staying.first { other in
            index != group.crashed && zip(heard[index], heard[other]).contains { $0 != $1 }
        }
    }

    private mutating func hear(_ text: String, _ index: Int) {
        heard[index].append(text)
        let amount = Int(text.prefix { $0.isNumber }) ?? 0
        if amount > highest[index]?.amount ?? 0 { highest[index] = Bid(amount: amount, text: text) }
    }

    private mutating func judge() -> Scenario.Outcome {
        let first = group.staying[0]
        let isSame = group.staying.allSatisfy { heard[$0] == heard[first] }
        if isSame {
            group.recorder.say("all heard the same \(heard[first].count) bids in the same order")
            group.recorder.say("the winner is \(highest[first]?.text ?? "nobody")")
        } else {
            for index in group.staying {
                group.recorder.say(
                    "\(names[index]) heard \(heard[index].joined(separator: ", ")), and takes "
                        + "\(highest[index]?.text ?? "nobody") for the winner")
            }
        }
        let unsaid = waiting.joined()
        if !unsaid.isEmpty {
            group.recorder.say(
                "never sent, as no majority was left to change the view: \(unsaid.joined(separator: ", "))")
        }
        return Scenario.Outcome(run: group.recorder.run, isKept: isSame)
    }
}

extension GroupMessage {
    fileprivate var isMulticast: Bool { if case .multicast = self { true } else { false } }
    fileprivate var isData: Bool { if case .multicast(_, .data) = self { true } else { false } }
}

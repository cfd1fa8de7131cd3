import Foundation
import Hosting
import Synchronization

/// Multicasts at a rate until a time that all members know, and writes down what it sends and hears.
struct RecordedRun {
    let group: Group
    let options: Options
    let record: Record
    let tally = Tally()

    init(_ group: Group, _ options: Options) throws {
        self.group = group
        self.options = options
        record = try Record(options.record)
    }

    func run() async throws {
        let listening = Task { await listen() }
        let left = options.until.map { $0 - Date().timeIntervalSince1970 } ?? options.duration
        let end = ContinuousClock.now + .seconds(max(0, left))
        var number = 0
        try await `repeat`(options.rate, until: end) {
            number += 1
            let what = "\(options.name).\(number)"
            record.say("sends \(what)")
            try await group.multicast(Payload(what))
        }
        // Others may still send, and all is to come to rest, and to be there until all have said so.
        try await Task.sleep(until: end + .seconds(5))
        if options.hasState { record.say("state \(tally.state)") }
        record.end()
        try await Task.sleep(for: .seconds(2))
        listening.cancel()
    }

    private func listen() async {
        var own: ProcessID?
        for await news in group.news {
            if case .lost(let numbers) = news {
                record.say("lost \(numbers.lowerBound) \(numbers.upperBound)")
            }
            if case .yielded = news { record.say("yields") }
            guard case .event(let event) = news else { continue }
            switch event {
            case .installed(let view, as: let name):
                if name != own { record.say("is \(name.rawValue)") }
                own = name
                let members = view.members.map { "\($0.rawValue)" }.joined(separator: " ")
                record.say("view \(view.number) \(members)")
            case .delivered(let id, let payload):
                record.say("delivers \(id.sender.rawValue) \(id.number) \(payload)")
                if options.hasState, !tally.add(payload) { record.say("again \(payload)") }
            case .excluded: record.say("excluded")
            case .stateWanted(let question): question.answer(tally.state)
            case .state(let state): tally.state = state
            case .waits: break
            }
        }
    }
}

import Automata

// With a state directory, the member below provides only views. `DurableLog` orders and delivers the multicasts.
extension LastingMember {
    package mutating func keep(_ log: DurableLog) { self.log = log }

    mutating func drive(_ input: DurableLog.Input, _ outputs: inout [Output]) {
        var wanted: [DurableLog.Output] = []
        log?.step(input, into: &wanted)
        for output in wanted {
            switch output {
            case .send(let message, let receiver):
                if case .part(let bytes, _) = message { transfer.sentBytes += UInt64(bytes.count) }
                logChannels.send(message, to: receiver, &outputs)
            case .write(let write): outputs.append(.report(.write(write)))
            case .event(let event): outputs.append(.report(.event(event)))
            case .sends(let payloads): outputs.append(.report(.sends(payloads)))
            case .blocked(let missing): outputs.append(.report(.blocked(missing)))
            case .rejected(let reason): outputs.append(.report(.rejected(reason)))
            case .yielded(let state): outputs.append(.report(.yielded(state)))
            case .lost(let numbers): outputs.append(.report(.lost(numbers)))
            }
        }
    }

    mutating func installInLog(_ view: View, _ outputs: inout [Output]) {
        let early: [LogChannels.EarlyFrame] = logChannels.install(view, as: process)
        drive(.installed(view, as: process), &outputs)
        for one in early { onLogFrame(one.frame, in: one.view, from: one.sender, &outputs) }
    }

    mutating func onLogFrame(
        _ frame: LogChannels.Frame, in view: UInt64, from sender: ProcessID, _ outputs: inout [Output]
    ) {
        guard log != nil, member != nil else { return }
        for message in logChannels.receive(frame, in: view, from: sender, &outputs) {
            if case .part(let bytes, _) = message { transfer.receivedBytes += UInt64(bytes.count) }
            drive(.received(message, from: sender), &outputs)
        }
    }
}

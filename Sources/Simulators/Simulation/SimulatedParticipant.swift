import Automata

/// Any participant on simulated hardware.
///
/// Who keeps nothing and starts anew has another name, as on sockets: its machine's with the number of earlier incarnations
/// in front. What is meant for one that is gone is lost.
public struct SimulatedParticipant<Process: Participant>: SimulatedProcess {
    public typealias Input = SimulatedInput<Message, Timer, Request>
    public typealias Output = SimulatedOutput<Message, Timer, Report>

    public struct Message: TraceValue {
        let sender: ProcessID
        let receiver: ProcessID
        let content: Process.Message

        public func trace(into hash: inout StableHash) {
            var form = ByteForm()
            content.append(to: &form)
            hash.combine(form.bytes)
        }

        public var traceText: String { "\(content)" }
    }

    public struct Timer: TraceValue, Equatable {
        let name: Process.Timer
        public var traceText: String { "\(name)" }
    }

    public struct Request: TraceValue {
        let content: Process.Request
        public init(_ content: Process.Request) { self.content = content }
        public var traceText: String { "\(content)" }
    }

    public struct Report: TraceValue {
        public let content: Process.Report
        public var traceText: String { "\(content)" }
    }

    public let name: ProcessID
    public private(set) var process: Process
    private var outputs: [Process.Output] = []
    private var order = KeepingOrder<Process>()
    /// Of its disk, which holds nothing else.
    private static var cell: UInt64 { 0 }

    /// - Parameter name: from `name(of:incarnation:)`.
    public init(_ process: Process, named name: ProcessID, disk: SimulatedDisk) {
        self.process = process
        self.name = name
        guard let bytes = disk.cell(Self.cell) else { return }
        guard let kept = Payload(bytes).read({ try Process.Kept(from: &$0) }) else {
            preconditionFailure("\(name) cannot read what it kept: \(bytes)")
        }
        self.process.recover(kept)
    }

    private static var machineBits: UInt64 { 16 }

    /// A machine's own name has sixteen bits at most.
    public static func name(of machine: ProcessID, incarnation: Int) -> ProcessID {
        ProcessID(UInt64(Process.keepsSomething ? 0 : incarnation - 1) << machineBits | machine.rawValue)
    }

    public static func machine(of name: ProcessID) -> ProcessID {
        ProcessID(name.rawValue & (1 << machineBits - 1))
    }

    public mutating func step(_ input: Input, at now: Instant, into outputs: inout [Output]) {
        switch input {
        case .start: give(.start, at: now, &outputs)
        case .received(let message, _):
            if message.receiver == name {
                give(.received(message.content, from: message.sender), at: now, &outputs)
            }
        case .timerFired(let timer): give(.timerFired(timer.name), at: now, &outputs)
        case .requested(let request): give(.requested(request.content), at: now, &outputs)
        // One state is written at a time.
        case .stored:
            let (held, next) = order.kept()
            if let next { write(next, &outputs) }
            for output in held { carryOut(output, &outputs) }
        case .durable, .filesTurn, .absent: break
        }
    }

    private mutating func give(_ input: Process.Input, at now: Instant, _ wanted: inout [Output]) {
        outputs.removeAll(keepingCapacity: true)
        process.step(input, at: now, into: &outputs)
        for output in outputs {
            switch order.take(output) {
            case .carryOut(let output): carryOut(output, &wanted)
            case .write(let state): write(state, &wanted)
            case .wait: break
            }
        }
    }

    private func write(_ state: Process.Kept, _ wanted: inout [Output]) {
        var form = ByteForm()
        state.append(to: &form)
        wanted.append(.store(form.bytes, cell: Self.cell))
    }

    private func carryOut(_ output: Process.Output, _ wanted: inout [Output]) {
        switch output {
        case .send(let content, let receiver):
            let message = Message(sender: name, receiver: receiver, content: content)
            wanted.append(.send(message, to: Self.machine(of: receiver), after: .none))
        case .setTimer(let timer, let span): wanted.append(.setTimer(Timer(name: timer), after: span))
        case .report(let report): wanted.append(.report(Report(content: report)))
        // It has its own place in the order.
        case .keep: break
        }
    }
}

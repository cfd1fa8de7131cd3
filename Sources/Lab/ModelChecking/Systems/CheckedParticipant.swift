import Automata

/// Any participant in the hands of the checker: the same value that lives on simulated hardware and on sockets.
///
/// Its timers fire at any moment, and messages come as the system's options say. What it has reported is kept in order, so
/// that properties can speak of it; a process that reports without end has no end of states.
public struct CheckedParticipant<Process: Participant & Hashable>: CheckedProcess, Fingerprinted {
    public typealias Message = Process.Message
    public typealias Request = Process.Request
    public typealias Timer = Process.Timer
    public typealias Input = CheckedInput<Message, Request, Timer>
    public typealias Output = CheckedOutput<Message, Timer, Kept?>
    public typealias Kept = Process.Kept

    /// What the process may be asked for now. The checker tries each, and nothing.
    public typealias Wishes = @Sendable (CheckedParticipant) -> [Process.Request]

    public private(set) var process: Process
    /// Of this incarnation: a crash forgets them.
    public private(set) var reports: [Process.Report] = []
    private var order = KeepingOrder<Process>()
    private let first: [Request]
    private let remembers: @Sendable (Process.Report) -> Bool
    private let wishes: Wishes

    /// - Parameters:
    ///   - first: what it is asked as soon as it has started, before anything else happens.
    ///   - wishes: what it may be asked at any time.
    ///   - remembers: which reports the properties speak of. States that differ in others only are one.
    public init(
        _ process: Process, asked first: [Process.Request] = [], wishes: @escaping Wishes = { _ in [] },
        remembers: @escaping @Sendable (Process.Report) -> Bool = { _ in true }
    ) {
        self.process = process
        self.first = first
        self.remembers = remembers
        self.wishes = wishes
    }

    public var requests: [Request] { wishes(self) }

    public var initiallyDurable: Kept? { nil }

    public func recovered(from durable: Kept?) -> Self {
        var recovered = self
        if let durable { recovered.process.recover(durable) }
        return recovered
    }

    public mutating func step(_ input: Input, at now: Instant, into outputs: inout [Output]) {
        switch input {
        case .started:
            give(.start, at: now, &outputs)
            for request in first { give(.requested(request), at: now, &outputs) }
        case .received(let message, let sender): give(.received(message, from: sender), at: now, &outputs)
        case .requested(let request): give(.requested(request), at: now, &outputs)
        case .timerFired(let timer): give(.timerFired(timer), at: now, &outputs)
        // One state is handed over at a time.
        case .durable:
            let (held, next) = order.kept()
            if let next { outputs.append(.persist(next)) }
            for output in held { carryOut(output, &outputs) }
        }
    }

    private mutating func give(_ input: Process.Input, at now: Instant, _ outputs: inout [Output]) {
        var wanted: [Process.Output] = []
        process.step(input, at: now, into: &wanted)
        for output in wanted {
            switch order.take(output) {
            case .carryOut(let output): carryOut(output, &outputs)
            case .write(let state): outputs.append(.persist(state))
            case .wait: break
            }
        }
    }

    private mutating func carryOut(_ output: Process.Output, _ outputs: inout [Output]) {
        switch output {
        case .send(let message, let receiver): outputs.append(.send(message, to: receiver))
        case .setTimer(let timer, _): outputs.append(.setTimer(timer))
        case .report(let report): if remembers(report) { reports.append(report) }
        // It has its own place in the order.
        case .keep: break
        }
    }

    public static func == (a: Self, b: Self) -> Bool {
        a.process == b.process && a.reports == b.reports && a.order == b.order
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(process)
        hasher.combine(reports)
        hasher.combine(order)
    }

    public func combine(into hash: inout StableHash) {
        StructuralHash.combine(process, into: &hash)
        StructuralHash.combine(reports, into: &hash)
        if Process.keepsSomething { StructuralHash.combine(order, into: &hash) }
    }
}

extension CheckedParticipant: CustomStringConvertible {
    public var description: String {
        let told = reports.map { "\($0)" }.joined(separator: ", ")
        return reports.isEmpty ? "\(process)" : "\(process), has reported \(told)"
    }
}

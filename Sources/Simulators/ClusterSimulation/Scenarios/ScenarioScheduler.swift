import Automata
import Simulation

/// The virtual time, the network and the trace of one scenario.
///
/// A scenario is a short simulation that leaves out the files and most clients, so it can afford faults that are too
/// rare or too destructive for the main run. It has its own generator and changes nothing in that run.
final class ScenarioScheduler {
    typealias Action = () throws -> Void

    var random: SeededRandom
    var statistics = MemberStatistics()
    var lossPPM: UInt64 = 0
    var delay: Delay = ScenarioScheduler.healthyDelay
    private(set) var now: Instant = .zero
    private(set) var trace: [String] = []
    private let keepsTrace: Bool
    private var queue: EventQueue<Action> = EventQueue()

    private static let healthyDelay = Delay(least: .milliseconds(1), usual: .milliseconds(3))

    init(seed: UInt64, keepsTrace: Bool) {
        random = SeededRandom(seed: seed)
        self.keepsTrace = keepsTrace
    }

    func note(_ line: @autoclosure () -> String) {
        if keepsTrace { trace.append("\(now) \(line())") }
    }

    func after(_ span: TimeSpan, _ action: @escaping Action) { queue.schedule(action, at: now + span) }

    /// A random time of up to `milliseconds`.
    func span(upTo milliseconds: UInt64) -> TimeSpan {
        random.span(in: .zero ... .milliseconds(milliseconds))
    }

    /// Delivers a message after a delay, unless it is lost. Messages overtake each other.
    func transmit(_ delivery: @escaping Action) {
        if !random.chance(lossPPM) { after(delay.drawn(from: &random), delivery) }
    }

    func healNetwork() { (lossPPM, delay) = (0, Self.healthyDelay) }

    func run(for span: TimeSpan) throws {
        var isOver: Bool = false
        after(span) { isOver = true }
        while !isOver, let (time, action): (Instant, Action) = queue.popFirst() {
            now = time
            try action()
        }
    }

    /// Returns whether the condition came true within `limit`.
    func run(atMost limit: TimeSpan, until isDone: () throws -> Bool) throws -> Bool {
        let end: Instant = now + limit
        while try !isDone() {
            guard now < end else { return false }
            try run(for: .milliseconds(100))
        }
        return true
    }

    /// Drops the pending actions, which keep their scenario alive.
    func finish() { queue = EventQueue() }
}

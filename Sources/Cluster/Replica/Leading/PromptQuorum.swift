import Automata
import Paxos

/// The quorum that a leader asks first whether its ballot still stands: whoever was quickest when everybody was asked.
///
/// Any phase-2 quorum will do. Where others were asked as well, they would do the work of an answer that nobody waits for.
/// At every pulse everybody is asked, and so it shows who is prompt now; and when the quorum is late for once, everybody is
/// asked again, so that a process which has just stopped holds up nobody for long.
/// (Moraru, Andersen, Kaminsky, There Is More Consensus in Egalitarian Parliaments, 2013, calls the first thrifty; Dean,
/// Barroso, The Tail at Scale, 2013, calls the second a hedged request.)
///
/// A write goes to all acceptors at once. Sending it to one follower first would save a sixth of the CPU of a
/// lone put, but then one slow disk delays a write; now it takes two.
struct PromptQuorum: Hashable, Sendable {
    private struct Question: Hashable, Sendable {
        let round: UInt64
        let askedAt: Instant
    }

    /// It is late when it takes this much longer than twice the time that it took before; `nil`: everybody is asked, always.
    private let delay: TimeSpan?
    /// Without the leader; `nil` while it is not known who is prompt, and everybody is asked.
    private(set) var members: [ProcessID]?
    /// What it has not answered yet, or everybody while nobody is known to be prompt.
    private var question: Question?
    private var answerTime: TimeSpan = .zero

    init(delay: TimeSpan?) { self.delay = delay }

    mutating func noteAsked(_ round: UInt64, at now: Instant) {
        if question == nil { question = Question(round: round, askedAt: now) }
    }

    /// A quorum has answered this round and those before it. `answerers` names those who have answered a round.
    mutating func noteAnswered(_ round: UInt64, at now: Instant, by answerers: (UInt64) -> [ProcessID]) {
        guard let question, question.round <= round else { return }
        self.question = nil
        guard members == nil, delay != nil else { return }
        members = answerers(question.round)
        answerTime = now.since(question.askedAt)
    }

    /// From when on its members are late; `nil` when nobody waits for them.
    var lateFrom: Instant? {
        guard let delay, let question, let members, !members.isEmpty else { return nil }
        return question.askedAt + answerTime * 2 + delay
    }

    /// From now on everybody is asked, until it is known again who is prompt.
    mutating func forget() {
        members = nil
        question = nil
    }
}

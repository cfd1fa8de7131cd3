import Automata
import Simulation

/// What the clients of the tree are like in one run. It is drawn for itself, and every second run has none, so that what
/// the seed draws elsewhere stays.
struct TreePlan {
    /// How many there are at once.
    var clients = 0
    var gap = TimeSpan.milliseconds(30)
    /// Without a word for so long a session ends, or for half as long.
    var span = TimeSpan.seconds(2)
    /// So many changes go out one behind the other at most.
    var pipelined = 1
    /// Of a thousand things that a client does, how often it falls silent.
    var silences: UInt64 = 0
    /// Whether an operator wants the tree for etcd's clients as well, here or there.
    var hasMirror = false
    /// Whether members apply `SessionConfirmation`, and a session must last for as long as its client believes in it.
    var confirmsSessions: Bool = false

    init(seed: UInt64) {
        guard seed.isMultiple(of: 2) else { return }
        var random = SeededRandom(seed: seed ^ 0x5EED_0F_74_7EE5)
        clients = random.number(in: 1...6)
        gap = .milliseconds(random.element([15, 30, 80]))
        span = .milliseconds(random.element([1_000, 2_000, 4_000]))
        pipelined = random.element([1, 3, 8])
        silences = random.element([0, 20, 60])
        hasMirror = random.chance(300_000)
        confirmsSessions = seed % 8 == 0 || seed % 8 == 6
    }
}

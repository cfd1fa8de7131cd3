import Automata
import Simulation

/// What the clients of the cell are like in one run. A fifth of the runs have them, beside whichever other families those have.
struct CellPlan {
    var clients = 0
    var gap = TimeSpan.milliseconds(20)
    var lease = TimeSpan.seconds(2)
    var grace = TimeSpan.seconds(4)
    var lockDelay = TimeSpan.zero
    /// Of a million turns of a client, in how many its connection breaks or is held up.
    var troublesPPM: UInt64 = 0
    /// How much slower than true time a client's clock may run.
    var slownessPPM: UInt64 = 0
    var hasACLs: Bool = false
    var hasIdleClients: Bool = false
    var hasLateMessages: Bool = false

    /// The master stops renewing a session without handles after this long without a call.
    var idleTime: TimeSpan { TimeSpan(nanoseconds: lease.nanoseconds / 2) }

    init(seed: UInt64) {
        guard seed % 5 == 4 else { return }
        var random = SeededRandom(seed: seed ^ 0xCE11)
        clients = random.number(in: 2...4)
        gap = .milliseconds(random.element([3, 6, 12]))
        lease = .milliseconds(random.element([600, 1_200, 2_500]))
        grace = .milliseconds(random.element([500, 4_000, 45_000]))
        lockDelay = .milliseconds(random.element([0, 300, 1_500]))
        troublesPPM = random.element([1_000, 3_000, 8_000])
        slownessPPM = random.element([0, 8_000, 8_000, 8_000, 400_000])
        (hasACLs, hasIdleClients, hasLateMessages) = (random.coin(), random.coin(), random.coin())
    }
}

import Automata
import Coordination
import Simulation

/// What the clients of the catalog are like in one run. It is drawn for itself, so that what the seed draws elsewhere stays;
/// some runs have none.
struct CatalogPlan {
    /// How many there are at once.
    var clients = 0
    var gap = TimeSpan.milliseconds(30)
    /// For how long a session is promised to last without a word.
    var span = TimeSpan.seconds(3)
    /// For how long nobody may have what a session held that ended.
    var delay = TimeSpan.zero
    /// Of a thousand things that a client does, how often it falls silent.
    var silences: UInt64 = 0
    /// The share of a client's turns, in parts per million, in which it sends a request of `ConsulWorkload`.
    var workloadPPM: UInt64 = 0
    /// Whether every deletion of a tree outside a transaction is a `BulkTreeDeletion`, however small the tree is.
    var deletesTreesInBulk: Bool = false

    /// One that a client registers once, and on which its session depends: it is over when the session's own time is, to the
    /// millisecond.
    func check(of client: Int) -> CatalogCheck {
        var check = CatalogCheck(id: "c\(client)")
        check.status = CatalogCheck.passing
        check.span = 2 * span.nanoseconds / 1_000_000 - CatalogClock.mostAtOnce.nanoseconds / 1_000_000
        return check
    }

    init(seed: UInt64) {
        guard seed % 4 == 3 || seed % 8 == 2 else { return }
        var random = SeededRandom(seed: seed ^ 0x5EED_0F_CA_7A10)
        clients = random.number(in: 2...6)
        gap = .milliseconds(random.element([15, 30, 80]))
        span = .milliseconds(random.element([3_000, 4_500]))
        delay = .milliseconds(random.element([0, 400, 2_000]))
        silences = random.element([10, 40, 100])
        workloadPPM = random.element([0, 300_000, 600_000])
        deletesTreesInBulk = seed % 8 == 7
    }
}

import Automata
import Simulation

/// Who a client of the cell is, and whether it is one that leaves its session idle.
struct CellProfile {
    static let administrator: String = "admin"
    /// One name is a prefix of another, and one client has no name.
    static let principals: [String] = ["ann", "anna", "bob", ""]

    var principal: String = ""
    /// Such a client does not set `keep_when_idle`, and pauses between its calls.
    var mayIdle: Bool = false
    /// Whether such a client keeps a handle open, which prevents its session from becoming idle.
    var keepsHandle: Bool = false

    init(_ plan: CellPlan, _ random: inout SeededRandom) {
        if plan.hasACLs { principal = random.element(Self.principals + [Self.administrator]) }
        if plan.hasIdleClients { (mayIdle, keepsHandle) = (random.chance(400_000), random.chance(300_000)) }
    }
}

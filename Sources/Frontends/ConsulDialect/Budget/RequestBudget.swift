import Coordination
import HTTP

/// Counts the work and the memory of one attempt to answer a request. Used by one thread.
///
/// A request first runs on its event loop with a small budget. If that runs out, the request starts again on
/// the `RequestPool` with the budget of `RequestLimits`, and is refused if that runs out too. `MeteredView`
/// charges all access to the store, so a handler charges only for work that is out of proportion to the rows
/// it reads.
///
/// Every `charge` throws `WorkAllowance.Spent` once a limit is exceeded.
final class RequestBudget {
    enum Limit { case work, bytes, cancelled }

    private static let stepsPerUnit: Int = 64
    private static let unitsPerCancellationCheck: Int = 4096
    private static let bytesPerUnit: Int = 256
    /// An event loop encodes a response of this size in about a millisecond.
    private static let eventLoopBytes: Int = 256 << 10

    /// The largest response that this attempt may produce.
    let maxResponseBytes: Int
    /// Stays set, so that the caller notices it even if a handler has swallowed the error.
    private(set) var exceeded: Limit?
    private(set) var isOnEventLoop: Bool = false
    /// Is asked now and then during the work. If it returns true, the next `charge` throws.
    var isCancelled: (() -> Bool)?
    private let allowance: WorkAllowance
    private var loadableBytes: Int
    private var steps: Int = 0
    private var unitsUntilCancellationCheck: Int = 0

    /// The budget on an event loop. It draws on `allowance`, by which the loop limits all reads of one turn.
    convenience init(onEventLoop allowance: WorkAllowance) {
        self.init(allowance, loadableBytes: .max, maxResponseBytes: Self.eventLoopBytes)
        isOnEventLoop = true
    }

    init(_ allowance: WorkAllowance, loadableBytes: Int, maxResponseBytes: Int) {
        self.allowance = allowance
        self.loadableBytes = loadableBytes
        self.maxResponseBytes = maxResponseBytes
    }

    static var unlimited: RequestBudget {
        RequestBudget(WorkAllowance(units: .max), loadableBytes: .max, maxResponseBytes: .max)
    }

    /// Charges for work of about a microsecond per unit.
    func charge(units: Int) throws { try charge(steps: units * Self.stepsPerUnit) }

    /// Gives up on the event loop at once if the work ahead cannot fit there, so that none of it is done twice.
    func expect(units: Int) throws {
        if isOnEventLoop, units > allowance.units { try charge(units: units) }
    }

    /// Charges for small operations, such as one comparison of short strings.
    func charge(steps count: Int) throws {
        record(steps: count)
        try check()
    }

    /// Charges for data that the request holds in memory until it has built its response.
    func charge(bytes: Int) throws {
        record(bytes: bytes)
        try check()
    }

    /// Charges where the caller cannot throw. The next `charge` or `check` throws instead.
    func record(bytes: Int) {
        loadableBytes -= bytes
        if loadableBytes < 0, exceeded == nil { exceeded = .bytes }
        record(steps: bytes / (Self.bytesPerUnit / Self.stepsPerUnit))
    }

    func record(steps count: Int) {
        steps += count
        guard steps >= Self.stepsPerUnit else { return }
        allowance.renew(units: allowance.units - steps / Self.stepsPerUnit)
        unitsUntilCancellationCheck -= steps / Self.stepsPerUnit
        steps %= Self.stepsPerUnit
        if allowance.units < 0, exceeded == nil { exceeded = .work }
        guard unitsUntilCancellationCheck < 0 else { return }
        unitsUntilCancellationCheck = Self.unitsPerCancellationCheck
        if exceeded == nil, isCancelled?() == true { exceeded = .cancelled }
    }

    func check() throws {
        if exceeded != nil { throw WorkAllowance.Spent() }
    }

    /// Checks the size of a response that is being encoded.
    func check(responseBytes: Int) throws {
        if responseBytes > maxResponseBytes, exceeded == nil { exceeded = .bytes }
        try check()
    }

    /// Checks the size of a response before it is encoded.
    func check(_ answer: ConsulAnswer, isPretty: Bool) throws {
        var room = maxResponseBytes
        switch answer.body {
        case .none, .text, .shared: break
        case .raw(let bytes): room -= bytes.count
        case .pieces(let pieces): room -= pieces.byteCount
        case .json(let value): Self.subtractSize(of: value, indent: isPretty ? 4 : 0, depth: 0, from: &room)
        }
        if room < 0, exceeded == nil { exceeded = .bytes }
        try check()
    }

    /// Estimates the encoded size without escape sequences, and stops when no room is left.
    private static func subtractSize(of value: JSONValue, indent: Int, depth: Int, from room: inout Int) {
        room -= 3 + indent * depth
        switch value {
        case .null, .flag: room -= 2
        case .number(let text), .text(let text): room -= text.utf8.count
        case .bytes(let bytes): room -= bytes.count / 3 * 4
        case .list(let elements):
            for element in elements where room >= 0 {
                subtractSize(of: element, indent: indent, depth: depth + 1, from: &room)
            }
        case .members(let members):
            for member in members where room >= 0 {
                room -= member.name.utf8.count + 3
                subtractSize(of: member.value, indent: indent, depth: depth + 1, from: &room)
            }
        }
    }

    /// Runs `body`. Throws `WorkAllowance.Spent` if it exceeded a limit, whatever it returned or threw.
    func enforce<Value>(_ body: () throws -> Value) throws -> Value {
        let result = Result(catching: body)
        try check()
        return try result.get()
    }
}

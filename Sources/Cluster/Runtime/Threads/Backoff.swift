/// Back-off for an optimisation that pays only sometimes: each failure doubles how many attempts are
/// skipped, up to 63.
struct Backoff {
    private var untilNext = 0
    private var pause = 0

    mutating func areDue() -> Bool {
        guard untilNext > 0 else { return true }
        untilNext -= 1
        return false
    }

    mutating func found(_ something: Bool) {
        pause = something ? 0 : min(pause * 2 + 1, 63)
        untilNext = pause
    }
}

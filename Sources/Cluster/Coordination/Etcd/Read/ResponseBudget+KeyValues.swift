// A range is planned first and copied only if the whole plan fits into the budget, so an oversized range
// copies no value.

extension ResponseBudget {
    mutating func admit(_ pair: KeyValue) -> Bool { admit(bytes: pair.key.count + pair.value.count) }

    /// Charges every pair of the range and returns whether all of them fit.
    mutating func admit(_ plan: RangePlan) throws -> Bool {
        for index in 0..<plan.count {
            let bytes = try plan.withPair(at: index) { $0.key.count + $0.value.count }
            guard admit(bytes: bytes) else { return false }
        }
        return isOpen
    }
}

extension KeyValueReader {
    /// Plans one range of a read-only transaction. Throws `KeyValueRefusal.responseTooLarge` if it does not
    /// fit.
    func plan(_ query: RangeQuery, charging budget: inout ResponseBudget) throws -> RangePlan {
        let plan = try plan(query)
        guard try budget.admit(plan) else { throw KeyValueRefusal.responseTooLarge }
        return plan
    }
}

extension RangeResult {
    /// Copies the pairs out of the view. The transaction must not have written since the plan was made.
    init(_ plan: RangePlan) throws {
        self.init()
        (more, count, revision) = (plan.more, plan.total, plan.revision)
        keyValues = try (0..<plan.count).map { index in
            try plan.withPair(at: index) { pair in
                KeyValue(
                    key: [UInt8](pair.key), value: [UInt8](pair.value), createRevision: pair.createRevision,
                    modRevision: pair.modRevision, version: pair.version, lease: pair.lease)
            }
        }
    }
}

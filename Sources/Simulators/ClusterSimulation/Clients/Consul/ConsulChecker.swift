import Automata
import Coordination
import Paxos

/// Compares each Consul command in the log with `ConsulModel`: its outcome, the state after it, the sizes of
/// the secondary indexes, and the indexes and change events that blocking queries depend on.
struct ConsulChecker {
    struct Step {
        let command: CatalogCommand
        let isBulkDeletion: Bool
        let outcome: CatalogOutcome?
        /// The store after each slot. The last one includes the command.
        let stores: [MemoryStore]
        let changes: [Change]
    }

    private(set) var model = ConsulModel()

    /// Throws `Violation`, and what the store throws.
    mutating func onApplied(_ step: Step) throws {
        let previous: MemoryStore = step.stores[step.stores.count - 2]
        let before: ConsulState = model.state
        let revision: Int64 = try previous.read { try LedgerReader($0).revision() } + 1
        do {
            try checkOutcome(of: step, on: previous, at: revision)
            try step.stores[step.stores.count - 1].read { store in
                let reader = CatalogReader(store)
                let found = try ConsulState(reader)
                try require(found == model.state, found.differences(from: model.state))
                try checkTimers(reader)
                try checkTableSizes(store)
                if found != before { try checkIndexes(reader, since: before, at: revision, step.changes) }
            }
        } catch let violation as Violation {
            throw Violation(
                .state, "after \(step.command) in slot \(step.stores.count - 1), \(violation.detail)")
        }
    }

    private func require(_ holds: Bool, _ detail: @autoclosure () -> String) throws(Violation) {
        if !holds { throw Violation(.state, detail()) }
    }

    private mutating func checkOutcome(of step: Step, on previous: MemoryStore, at revision: Int64) throws {
        guard let outcome: CatalogOutcome = step.outcome else {
            throw Violation(.state, "there is no Consul outcome")
        }
        if case .refused(let refusal, _) = outcome, [.noSpace, .corrupt].contains(refusal) { return }
        let expected: ConsulResponse = try model.apply(
            step.command, isBulkDeletion: step.isBulkDeletion, at: revision
        ) { snapshot in
            try step.stores[ConsulWorkload.slot(ofSnapshot: snapshot)].read {
                try ConsulState(CatalogReader($0))
            }
        }
        let found = ConsulResponse(outcome, of: step.command)
        try require(found == expected, "the outcome is \(found) instead of \(expected)")
        // A server evaluates a read-only transaction without the log, on another code path.
        guard case .transaction(let operations) = step.command, operations.allSatisfy(\.changesNothing)
        else { return }
        let read: CatalogOutcome = try previous.read { try CatalogReader($0).outcome(of: operations) }
        try require(read == outcome, "the same transaction as a read returns \(read) instead of \(outcome)")
    }

    private func checkTimers(_ reader: CatalogReader) throws {
        let clock: CatalogClock.Look = try reader.clock()
        let deadlines: [UInt64] = Array(model.sessionDeadlines.values) + model.checkDeadlines.values
        let next: UInt64? = (deadlines + model.lockDelays.values.map { $0.end ?? 0 }).min()
        try require(
            clock.time == model.clock && clock.next == next && clock.hasTimed != deadlines.isEmpty,
            "the clock is \(clock) instead of \(model.clock) with the next deadline at \(next as Any)")
        for (key, delay) in model.lockDelays.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            let left: TimeSpan = .milliseconds(delay.end.map { $0 - model.clock } ?? delay.millis)
            let found: TimeSpan? = try reader.delay(of: key)?.left
            try require(found == left, "the lock-delay of \(key) has \(found as Any) left instead of \(left)")
        }
    }

    /// A surplus row in a secondary index may do harm only after thousands of further commands, so the rows
    /// are counted. The table numbers are part of the storage format.
    private func checkTableSizes(_ store: any OrderedReader) throws {
        let state: ConsulState = model.state
        let timers: Int = model.sessionDeadlines.count + model.checkDeadlines.count + model.lockDelays.count
        let tables: [(number: UInt8, name: String, rows: Int)] = [
            (3, "deletions", state.tombstones.count),
            (5, "held keys", state.keys.values.count { $0.value.session != nil }),
            (6, "lock-delays", model.lockDelays.count), (7, "deadlines", timers),
            (10, "services", state.services.count), (11, "checks", state.checks.count),
            (12, "services by name", state.services.count), (14, "sessions by node", state.sessions.count),
            (19, "staged snapshot rows", model.stagedRows.values.reduce(0) { $0 + $1.count }),
        ]
        for table in tables {
            var rows: Int = 0
            try FamilyTable(table.number, of: .catalog).visit(in: store) { _, _ in
                rows += 1
                return true
            }
            try require(
                rows == table.rows, "the table of \(table.name) has \(rows) rows instead of \(table.rows)")
        }
    }

    /// If the result of a query changed, its index must be the new revision and an event must wake its clients.
    private func checkIndexes(
        _ reader: CatalogReader, since before: ConsulState, at revision: Int64, _ changes: [Change]
    ) throws {
        let after: ConsulState = model.state
        var indexes: [String: Int64] = [:]
        var events: [KeyRange] = []
        if after.keys != before.keys { indexes["keys"] = try reader.keysIndex() }
        if after.sessions != before.sessions { indexes["sessions"] = try reader.sessionsIndex() }
        if after.nodes != before.nodes { indexes["nodes"] = try reader.nodesIndex() }
        if after.services != before.services { indexes["services"] = try reader.servicesIndex() }
        if after.checks != before.checks { indexes["checks"] = try reader.checksIndex() }
        for key: [UInt8] in before.keys.keys where after.keys[key] == nil {
            indexes["deleted key \(key)"] = try reader.deletion(of: key)
        }
        events += model.lockIndexes.keys.filter { after.keys[$0] != before.keys[$0] }.map(
            CatalogKind.key.name)
        events += Set(after.sessions.keys).symmetricDifference(before.sessions.keys).map(
            CatalogKind.session.one)
        if after.nodes != before.nodes || after.services != before.services || after.checks != before.checks {
            for node in ConsulWorkload.nodes where after.selecting(node: node) != before.selecting(node: node)
            {
                indexes["node \(node)"] = try reader.index(of: .node, node)
                events.append(CatalogKind.node.place(node))
            }
            for name in ConsulWorkload.serviceNames
            where after.selecting(service: name) != before.selecting(service: name) {
                indexes["service \(name)"] = try reader.index(of: .service, name)
                events.append(CatalogKind.service.place(name))
            }
        }
        let stale: [String] = indexes.filter { $0.value != revision }.keys.sorted()
        try require(stale.isEmpty, "the index of \(stale) is not the revision \(revision)")
        let missing: Int = events.count { event in !changes.contains { $0.isAbout(event.key) } }
        try require(missing == 0, "\(missing) changes wake no blocking query")
    }
}

extension Change {
    /// Whether a change of the catalog names this one thing, or a deleted tree that holds it. The first byte of a
    /// tree's name is part of the storage format.
    fileprivate func isAbout(_ name: [UInt8]) -> Bool {
        key == name || key.first == 0x80 && name.starts(with: [CatalogKind.key.rawValue] + key.dropFirst())
    }
}

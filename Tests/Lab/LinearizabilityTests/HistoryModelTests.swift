import Linearizability
import Testing

@Suite("Models of histories") struct HistoryModelTests {
    /// `operations`: one after another, each as `process function argument -> answer`, or `-> ?`.
    private func verdict(_ model: HistoryModel, _ operations: String...) throws -> HistoryVerdict {
        let text = operations.map { operation in
            let parts = operation.split(separator: " -> ")
            let words = parts[0].split(separator: " ", maxSplits: 2)
            let end =
                parts.count == 1
                ? "ok \(words.dropFirst().joined(separator: " "))"
                : parts[1] == "?" ? "info \(words[1])" : "ok \(words[1]) \(parts[1])"
            return "\(words[0]) invoke \(words.dropFirst().joined(separator: " "))\n\(words[0]) \(end)\n"
        }.joined()
        return try model.check(
            HistoryReader(keys: model.keys).read(text), limits: HistoryLimits(cutDownTime: .seconds(60)))
    }

    @Test("registers and keys begin with what they are given")
    func initialValues() throws {
        let zero = try HistoryModel(.compareAndSetRegister, initial: "0")
        #expect(try verdict(zero, "0 read -> 0", "0 cas [0 1]", "1 read -> 1").outcome == .linearizable)
        #expect(try verdict(zero, "0 read -> nil").outcome == .violated)
        #expect(
            try verdict(zero, "0 read -> 0", "0 write 1", "1 read -> 0").clearestViolation?.cutDown.map(
                \.text) == ["write 1", "read -> 0"])
        #expect(
            try verdict(HistoryModel(.register, initial: "[1, 2]"), "0 read -> [1 2]").outcome
                == .linearizable)
        #expect(
            try verdict(HistoryModel(.keyValue, initial: "a"), "0 append k b", "0 get k -> k ab").outcome
                == .linearizable)
        let each = try HistoryModel(.register, initial: #"{"x": 1, "y": 2}"#)
        let reads = try verdict(
            each, "0 read [x nil] -> [x 1]", "0 read [y nil] -> [y 2]", "0 read [z nil] -> [z nil]")
        #expect(reads.outcome == .linearizable && reads.parts.count == 3)
        #expect(try verdict(each, "0 read [x nil] -> [x 2]").outcome == .violated)
    }

    @Test("what is not one value is refused, and so is a value for a queue or a lock")
    func wrongInitialValues() {
        for (model, text) in [
            (ObjectModel.register, "a b"), (.register, "[1"), (.register, ""), (.queue, "1"), (.lock, "1"),
        ] {
            #expect(throws: HistoryError.self) { try HistoryModel(model, initial: text) }
        }
    }

    @Test("half of a transaction is never seen, and what does not show that is left out")
    func transactions() throws {
        let model = try HistoryModel.multiRegister(initial: "0")
        func history(_ found: String) throws -> HistoryVerdict {
            try verdict(
                model, "2 txn [[:w :z 5] [:r :z nil]] -> [[:w :z 5] [:r :z 5]]",
                "0 txn [[:w :x 1] [:w :y 1]] -> ?",
                "1 txn [[:r :x nil] [:r :y nil]] -> \(found)")
        }
        #expect(try history("[[:r :x 0] [:r :y 0]]").outcome == .linearizable)
        #expect(try history("[[:r :x 1] [:r :y 1]]").outcome == .linearizable)
        #expect(try history("[[:r :x 1] [:r :y 0]]").clearestViolation?.cutDown.map(\.process) == [0, 1])
    }

    @Test("transactions may be maps, may read all that there is, and may have keys")
    func formsOfTransactions() throws {
        let model = try HistoryModel.multiRegister(initial: "{:x 7}")
        #expect(try verdict(model, "0 write {:y 1}", "0 read -> {:x 7 :y 1 :z nil}").outcome == .linearizable)
        #expect(
            try verdict(model, "0 write [[:write :y 1]]", "0 read -> [[:read :y nil]]").outcome == .violated)
        let keyed = try verdict(
            model, "0 write [1 [[:w :x 1]]]", "0 read [2 [[:r :x nil]]] -> [2 [[:r :x 7]]]")
        #expect(keyed.outcome == .linearizable && keyed.parts.map(\.key) == ["1", "2"])
    }

    @Test(
        "what is no transaction is refused with its line",
        arguments: [
            ("0 txn [[:append :x 1]]", "and has no [append x 1]"), ("0 txn 3", "and has no 3"),
            ("0 txn [[:r :x nil]] -> nil", "txn ends without what it has read"),
            (
                "0 txn [[:r :x nil] [:w :x 1]] -> [[:r :x 0] [:w :x 2]]",
                "ends as another one, [[r x 0] [w x 2]]"
            ),
            ("0 cas [1 2]", "cas is not txn, read or write"),
        ])
    func wrongTransactions(operation: String, reason: String) {
        #expect { try verdict(.multiRegister(), "0 txn [[:w :x 1]]", operation) } throws: {
            "\($0)".hasPrefix("line 3: ") && "\($0)".hasSuffix(reason)
        }
    }

    /// `add N` answers with the new sum.
    private static let counter = HistoryModel(
        name: "counter", initial: 0, changes: ["add"], reads: ["read"],
        validate: {
            if $0.function == "add", Int($0.argument ?? "") == nil {
                throw HistoryError(line: nil, "add needs a number")
            }
        },
        step: { sum, operation in
            let next = sum + (Int(operation.argument ?? "") ?? 0)
            return operation.isOpen || operation.answer == "\(next)" ? next : nil
        })

    @Test("a model of one's own is judged, key by key, and its counterexample cut down")
    func own() throws {
        #expect(
            try verdict(Self.counter, "0 add 2 -> 2", "1 add 3 -> ?", "0 read -> 2", "0 read -> 5").outcome
                == .linearizable)
        let lost = try verdict(
            Self.counter, "0 read -> 0", "0 add 2 -> 2", "1 read -> 2", "1 add 3 -> 3", "0 read -> 3")
        #expect(lost.clearestViolation?.cutDown.map(\.text) == ["add 2", "add 3"])
        let keyed = try verdict(Self.counter, "0 add a 2 -> a 2", "0 add b 3 -> b 3")
        #expect(keyed.outcome == .linearizable && keyed.parts.count == 2)
    }

    @Test("an answer that comes later is not held against the beginning of a history")
    func laterAnswers() throws {
        let history = try HistoryReader(keys: .never).read(
            "0 invoke add 2\n1 invoke read\n1 ok read 2\n0 ok add 9\n")
        #expect(try Self.counter.check(history).clearestViolation?.explainedEvents == 3)
    }

    @Test("what such a model does not know is refused with its line")
    func unknown() {
        #expect(throws: HistoryError(line: 3, "sub is none of read, add")) {
            try verdict(Self.counter, "0 add 1", "0 sub 1")
        }
        #expect(throws: HistoryError(line: 1, "add needs a number")) { try verdict(Self.counter, "0 add x") }
    }

    @Test("a model that is not deterministic may be in any of its states, until an answer tells in which")
    func nondeterministic() throws {
        // A write may be lost.
        let lossy = HistoryModel(name: "lossy", anyOf: ["0"], changes: ["write"], reads: ["read"]) {
            value, operation in
            operation.function == "write"
                ? [value, operation.argument ?? ""] : operation.answer == value ? [value] : []
        }
        for (first, second) in [(0, 0), (1, 1), (0, 1), (1, 0)] {
            let verdict = try verdict(lossy, "0 write 1", "0 read -> \(first)", "0 read -> \(second)")
            #expect(verdict.outcome == (first == second ? .linearizable : .violated))
        }
    }
}

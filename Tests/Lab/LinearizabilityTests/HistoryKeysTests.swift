import Testing

@testable import Linearizability

@Suite("Keys in histories") struct HistoryKeysTests {
    private static func outcome(
        _ text: String, _ model: ObjectModel = .compareAndSetRegister, keys: HistoryReader.Keys = .recognized
    ) throws -> HistoryVerdict.Outcome {
        try model.check(HistoryReader(keys: keys).read(text)).outcome
    }

    /// Two registers, as recorders write them; `%` is what the last read answers for the first, which holds 2.
    private static let registers = [
        """
        {:process 0, :type :invoke, :f :write, :value [0 1]}
        {:process 0, :type :ok, :f :write, :value [0 1]}
        {:process 1, :type :invoke, :f :write, :value [1 5]}
        {:process :nemesis, :type :info, :f :start-partition, :value [:isolated {"n1" #{"n2"}}]}
        {:process 1, :type :ok, :f :write, :value [1 5]}
        {:process 0, :type :invoke, :f :cas, :value [0 [1 2]]}
        {:process 0, :type :ok, :f :cas, :value [0 [1 2]]}
        {:process 1, :type :invoke, :f :cas, :value [1 [1 7]]}
        {:process 1, :type :fail, :f :cas, :value [1 [1 7]], :error [22 "expected 1, but had 5"]}
        {:process 1, :type :invoke, :f :read, :value [0 nil]}
        {:process 1, :type :ok, :f :read, :value [0 %]}
        """,
        """
        [#jepsen.history.Op{:index 0, :process 0, :type :invoke, :f :write, :value [:x 1]}
         #jepsen.history.Op{:index 1, :process 0, :type :ok, :f :write, :value [:x 1]}
         #jepsen.history.Op{:index 2, :process 1, :type :invoke, :f :write, :value #clojure.lang.MapEntry [:y 5]}
         #jepsen.history.Op{:index 3, :process 1, :type :ok, :f :write, :value #clojure.lang.MapEntry [:y 5]}
         #jepsen.history.Op{:index 4, :process 0, :type :invoke, :f :cas, :value [:x [1 2]]}
         #jepsen.history.Op{:index 5, :process 0, :type :info, :f :cas, :value [:x [1 2]], :error :timeout}
         #jepsen.history.Op{:index 6, :process 1, :type :invoke, :f :read, :value [:x nil]}
         #jepsen.history.Op{:index 7, :process 1, :type :ok, :f :read, :value [:x %]}]
        """,
        """
        [{"process": 0, "type": "invoke", "f": "write", "value": ["a b", 1]},
         {"process": 0, "type": "ok", "f": "write", "value": ["a b", 1]},
         {"process": 1, "type": "invoke", "f": "write", "value": ["b", 5]},
         {"process": 1, "type": "ok", "f": "write", "value": ["b", 5]},
         {"process": 0, "type": "invoke", "f": "cas", "value": ["a b", [1, 2]]},
         {"process": 0, "type": "ok", "f": "cas", "value": ["a b", [1, 2]]},
         {"process": 1, "type": "invoke", "f": "read", "value": ["a b", null]},
         {"process": 1, "type": "ok", "f": "read", "value": ["a b", %]}]
        """,
        """
        {"process": 0, "type": "invoke", "f": "write", "key": "a", "value": 1}
        {"process": 0, "type": "ok", "f": "write", "key": "a", "value": 1}
        {"process": 1, "type": "invoke", "f": "write", "key": "b", "value": 5}
        {"process": 1, "type": "ok", "f": "write"}
        {"process": 0, "type": "invoke", "f": "cas", "key": "a", "value": [1, 2]}
        {"process": 0, "type": "ok", "f": "cas", "value": [1, 2]}
        {"process": 1, "type": "invoke", "f": "read", "key": "a"}
        {"process": 1, "type": "ok", "f": "read", "value": %}
        """,
        """
        INFO [2026-01-02 12:00:00,123] jepsen worker 0 - jepsen.util 0\t:invoke\t:write\t[0 1]
        INFO [2026-01-02 12:00:00,124] jepsen worker 0 - jepsen.util 0\t:ok\t:write\t[0 1]
        INFO [2026-01-02 12:00:00,125] jepsen nemesis - jepsen.util :nemesis\t:info\t:start\tnil
        INFO [2026-01-02 12:00:00,126] jepsen worker 1 - jepsen.util 1\t:invoke\t:write\t[1 5]
        INFO [2026-01-02 12:00:00,127] jepsen worker 1 - jepsen.util 1\t:ok\t:write\t[1 5]
        INFO [2026-01-02 12:00:00,128] jepsen worker 0 - jepsen.util 0\t:invoke\t:cas\t[0 [1 2]]
        INFO [2026-01-02 12:00:00,129] jepsen worker 0 - jepsen.util 0\t:info\t:cas\t[0 [1 2]]\t:net-timeout
        INFO [2026-01-02 12:00:00,130] jepsen worker 1 - jepsen.util 1\t:invoke\t:read\t[0 nil]
        INFO [2026-01-02 12:00:00,131] jepsen worker 1 - jepsen.util 1\t:ok\t:read\t[0 %]
        """,
        """
        2026-01-02 12:00:00,123{GMT}\tINFO\t[jepsen worker 0] jepsen.print: 0\t:invoke\t:write\t[0 2]
        2026-01-02 12:00:00,124{GMT}\tINFO\t[jepsen worker 0] jepsen.print: 0\t:ok\t:write\t[0 2]
        2026-01-02 12:00:00,125{GMT}\tINFO\t[jepsen nemesis] jepsen.print: :nemesis\t:info\t:start\tnil
        2026-01-02 12:00:00,126{GMT}\tINFO\t[jepsen worker 1] jepsen.print: 1\t:invoke\t:write\t[1 5]
        2026-01-02 12:00:00,127{GMT}\tINFO\t[jepsen worker 1] jepsen.print: 1\t:ok\t:write\t[1 5]
        2026-01-02 12:00:00,128{GMT}\tINFO\t[jepsen worker 1] jepsen.print: 1\t:invoke\t:read\t[0 nil]
        2026-01-02 12:00:00,129{GMT}\tINFO\t[jepsen worker 1] jepsen.print: 1\t:ok\t:read\t[0 %]
        """,
        """
        0 invoke write x 1
        0 ok write x 1
        1 invoke write y 5
        1 ok write y 5
        0 invoke cas x 1 2
        0 ok cas x 1 2
        0 invoke cas x [2 2]
        0 ok cas x [2 2]
        1 invoke read x
        1 ok read x %
        """,
        "[[0 :invoke :write [0 2]] [0 :ok :write [0 2]] [1 :invoke :write [1 5]] [1 :ok :write [1 5]]"
            + " [1 :invoke :read [0 nil]] [1 :ok :read [0 %]]]",
    ]

    @Test("registers that are independent are judged each by itself, in every form", arguments: registers)
    func independentRegisters(text: String) throws {
        #expect(try Self.outcome(text.replacing("%", with: "2")) == .linearizable)
        #expect(
            try Self.outcome(text.replacing("%", with: "5")) == .violated, "what the other register holds")
        #expect(try Self.outcome(text.replacing("%", with: "nil")) == .violated)
    }

    @Test("so are queues and locks")
    func otherObjects() throws {
        let queues = """
            {:process 0, :type :invoke, :f :enqueue, :value [:a 1]}
            {:process 0, :type :ok, :f :enqueue, :value [:a 1]}
            {:process 0, :type :invoke, :f :enqueue, :value [:b 2]}
            {:process 0, :type :ok, :f :enqueue, :value [:b 2]}
            {:process 0, :type :invoke, :f :dequeue, :value [:b nil]}
            {:process 0, :type :ok, :f :dequeue, :value [:b %]}
            """
        #expect(try Self.outcome(queues.replacing("%", with: "2"), .queue) == .linearizable)
        #expect(try Self.outcome(queues.replacing("%", with: "1"), .queue) == .violated)
        let locks =
            "0 invoke acquire a\n0 ok acquire a\n1 invoke acquire %\n1 ok acquire %\n1 invoke release a\n1 fail release a"
        #expect(try Self.outcome(locks.replacing("%", with: "b"), .lock) == .linearizable)
        #expect(try Self.outcome(locks.replacing("%", with: "a"), .lock) == .violated)
        let tuples = """
            {:process 0, :type :invoke, :f :acquire, :value [0 nil]}
            {:process 0, :type :ok, :f :acquire, :value [0 nil]}
            {:process 1, :type :invoke, :f :acquire, :value [% nil]}
            {:process 1, :type :ok, :f :acquire, :value [% nil]}
            """
        #expect(try Self.outcome(tuples.replacing("%", with: "1"), .lock) == .linearizable)
        #expect(try Self.outcome(tuples.replacing("%", with: "0"), .lock) == .violated)
    }

    @Test("the verdict names the key that is wrong")
    func wrongKey() throws {
        let text = Self.registers[0].replacing("%", with: "5")
        let verdict = try ObjectModel.compareAndSetRegister.check(HistoryReader(hasKeys: false).read(text))
        #expect(verdict.clearestViolation?.key == "0")
    }

    @Test(
        "a read of which nobody learned the answer need not have a key, and one that ended may name it there")
    func readsWithoutKey() throws {
        let text = """
            {:process 0, :type :invoke, :f :cas, :value [0 [nil 2]]}
            {:process 0, :type :ok, :f :cas, :value [0 [nil 2]]}
            {:process 1, :type :invoke, :f :read, :value nil}
            {:process 1, :type :info, :f :read, :value nil, :error :timeout}
            {:process 2, :type :invoke, :f :read, :value nil}
            {:process 2, :type :ok, :f :read, :value [% 2]}
            """
        #expect(try Self.outcome(text.replacing("%", with: "0")) == .linearizable)
        #expect(try Self.outcome(text.replacing("%", with: "1")) == .violated)
    }

    @Test("a register whose values are pairs stays one register, and the program says so")
    func pairs() throws {
        let text = """
            {:process 0, :type :invoke, :f :write, :value [1 1]}
            {:process 0, :type :ok, :f :write, :value [1 1]}
            {:process 0, :type :invoke, :f :write, :value [2 1]}
            {:process 0, :type :ok, :f :write, :value [2 1]}
            {:process 1, :type :invoke, :f :read, :value nil}
            {:process 1, :type :ok, :f :read, :value [1 1]}
            """
        #expect(try Self.outcome(text) == .violated)
        #expect(try HistoryReader(keys: .recognized).read(text).doubtfulPair == "[1 1]")
        #expect(try Self.outcome(text, keys: .always) == .linearizable)
        let compared = text.replacing(":f :write, :value [2 1]", with: ":f :cas, :value [[1 1] [2 1]]")
        #expect(try Self.outcome(compared) == .violated)
        #expect(
            try Self.outcome(compared.replacing(":read, :value [1 1]", with: ":read, :value [2 1]"))
                == .linearizable)
    }

    @Test("a history that holds the answers of reads where they begin is one register, too")
    func completed() throws {
        let text =
            "0 invoke write 1\n0 ok write 1\n0 invoke read 1\n0 ok read 1\n0 invoke cas 1 2\n0 ok cas 1 2"
        let history = try HistoryReader(keys: .recognized).read(text)
        #expect(history.operations.allSatisfy { $0.key == nil } && history.doubtfulPair == nil)
        #expect(try ObjectModel.compareAndSetRegister.check(history).outcome == .linearizable)
    }

    @Test("versions beside the values, as Jepsen's test of etcd records them, are passed over")
    func versions() throws {
        let text = """
            {:process 0, :type :invoke, :f :write, :value [7 [nil 4]]}
            {:process 0, :type :ok, :f :write, :value [7 [1 4]]}
            {:process 0, :type :invoke, :f :cas, :value [7 [nil [4 3]]]}
            {:process 0, :type :ok, :f :cas, :value [7 [2 [4 3]]]}
            {:process 1, :type :invoke, :f :read, :value [7 [nil nil]]}
            {:process 1, :type :ok, :f :read, :value [7 [2 %]]}
            {:process 1, :type :invoke, :f :read, :value [8 [nil nil]]}
            {:process 1, :type :ok, :f :read, :value [8 [0 nil]]}
            """
        #expect(try Self.outcome(text.replacing("%", with: "3")) == .linearizable)
        #expect(try Self.outcome(text.replacing("%", with: "4")) == .violated)
    }

    @Test(
        "what does not show whether it has keys is refused, and can be told",
        arguments: [
            ("0 invoke read [1 2]\n0 ok read [1 2]", ObjectModel.register, 1, "about a key and a value"),
            (
                "0 invoke acquire a\n0 ok acquire a\n1 invoke acquire b\n1 ok acquire b", .lock, 1,
                "who takes it"
            ),
            (
                "0 invoke write 1\n0 ok write 1\n0 invoke cas [0 [1 2]]", .compareAndSetRegister, 3,
                "has a key"
            ),
            (
                "0 invoke cas [0 [1 2]]\n0 ok cas [0 [1 2]]\n0 invoke write 1", .compareAndSetRegister, 3,
                "has no key"
            ),
            ("0 invoke write x 1\n0 ok write x 1\n0 invoke read\n0 ok read", .register, 3, "read has no key"),
        ])
    func unclear(text: String, model: ObjectModel, line: Int, reason: String) throws {
        let error = #expect(throws: HistoryError.self) { try Self.outcome(text, model) }
        #expect(error?.line == line && error?.isAboutKeys == true && error?.message.contains(reason) == true)
    }

    @Test("an answer about another key than was asked for is refused")
    func otherKey() throws {
        let error = #expect(throws: HistoryError.self) {
            try Self.outcome("0 invoke write x 1\n0 ok write x 1\n0 invoke read x\n0 ok read y 1")
        }
        #expect(error == HistoryError(line: 4, "process 0 ends read of key y but began that of key x"))
    }

    @Test("the caller decides on keys where the history does not")
    func options() throws {
        let locks = "0 invoke acquire a\n0 ok acquire a\n1 invoke acquire b\n1 ok acquire b"
        #expect(try Self.outcome(locks, .lock, keys: .always) == .linearizable)
        #expect(try Self.outcome(locks, .lock, keys: .never) == .violated)
    }
}

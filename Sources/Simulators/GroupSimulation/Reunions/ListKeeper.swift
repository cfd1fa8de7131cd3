import Automata
import GroupCommunication

/// The application of a simulated member: it multicasts numbers, keeps a list of all that is delivered, and
/// notes what it is told of its own.
struct ListKeeper {
    struct Entry: Hashable, Comparable {
        let life: UInt64
        let number: UInt64

        static func < (a: Entry, b: Entry) -> Bool { (a.life, a.number) < (b.life, b.number) }
    }

    let life: UInt64
    var accepted: UInt64 = 0
    var lost: [ClosedRange<UInt64>] = []
    /// Without a state: what was delivered under the name that the process has now.
    var list: [Entry] = []
    var view: View?
    /// For messages to single members: the last ticket, and the last one from each sender.
    var ticket: UInt64 = 0
    var lastLetters: [ProcessID: UInt64] = [:]
    var unanswered: [(ticket: UInt64, receiver: ProcessID)] = []

    var state: Payload {
        var form = ByteForm()
        form.append(list) { Self.append($1, to: &$0) }
        return Payload(form.bytes)
    }

    mutating func take(_ state: Payload) {
        list = state.read { try $0.list { try Self.entry(&$0) } } ?? []
    }

    mutating func next(_ count: Int) -> PackedPayloads {
        PackedPayloads(
            (0..<count).map { _ in
                accepted += 1
                var form = ByteForm()
                Self.append(Entry(life: life, number: accepted), to: &form)
                return Payload(form.bytes)
            })
    }

    static func entries(_ payloads: PackedPayloads) -> [Entry] { payloads.compactMap { $0.read(entry) } }

    private static func append(_ entry: Entry, to form: inout ByteForm) {
        form.append(entry.life)
        form.append(entry.number)
    }

    private static func entry(_ reader: inout ByteFormReader) throws -> Entry {
        Entry(life: try reader.word(), number: try reader.word())
    }

    /// The first of this application's multicasts that is neither in the list nor was said to be lost.
    func untold(in list: [Entry]) -> UInt64? {
        let there = Set(list.filter { $0.life == life }.map(\.number))
        return (0..<accepted).map { $0 + 1 }.first { number in
            !there.contains(number) && !lost.contains { $0.contains(number) }
        }
    }

    /// The first entry that does not follow the one before it of its life.
    static func disorder(in list: [Entry]) -> Entry? {
        var last: [UInt64: UInt64] = [:]
        return list.first { last.updateValue($0.number, forKey: $0.life) ?? 0 >= $0.number }
    }
}

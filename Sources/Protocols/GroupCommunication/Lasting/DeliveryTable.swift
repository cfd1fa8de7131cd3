import Automata

/// One run of an application, through all the names that its process has in views.
package struct LifeID: Hashable, Comparable, Sendable {
    package let rawValue: UInt64

    package init(_ rawValue: UInt64) { self.rawValue = rawValue }
    package static func < (a: LifeID, b: LifeID) -> Bool { a.rawValue < b.rawValue }
}

/// The last multicast of each life that went into a state. It travels with the state, so that who comes back
/// learns which of its own the group has.
struct DeliveryTable: Hashable, Sendable {
    /// Past this the life goes that has been quiet for the most views. Should it come back, it takes all it
    /// has sent for lost.
    static let limit = 4096

    private struct Entry: Hashable, Sendable {
        let life: LifeID
        var last: UInt64
        var view: UInt64
    }

    /// In ascending order of lives.
    private var entries: [Entry] = []

    var multicasts: UInt64 { entries.reduce(0) { $0 &+ $1.last } }

    func last(of life: LifeID) -> UInt64 {
        let place = place(of: life)
        return place < entries.count && entries[place].life == life ? entries[place].last : 0
    }

    mutating func note(_ last: UInt64, of life: LifeID, in view: UInt64) {
        let place = place(of: life)
        if place < entries.count, entries[place].life == life {
            (entries[place].last, entries[place].view) = (max(last, entries[place].last), view)
            return
        }
        entries.insert(Entry(life: life, last: last, view: view), at: place)
        guard entries.count > Self.limit,
            let oldest = entries.indices.min(by: { entries[$0].view < entries[$1].view })
        else { return }
        entries.remove(at: oldest)
    }

    private func place(of life: LifeID) -> Int {
        entries.indices.partitionPoint { entries[$0].life < life }
    }
}

extension DeliveryTable: WireForm {
    func append(to form: inout ByteForm) {
        form.append(entries) {
            $0.append($1.life.rawValue)
            $0.append($1.last)
            $0.append($1.view)
        }
    }

    init(from reader: inout ByteFormReader) throws {
        entries = try reader.list {
            Entry(life: LifeID(try $0.word()), last: try $0.word(), view: try $0.word())
        }
        guard zip(entries, entries.dropFirst()).allSatisfy({ $0.life < $1.life }) else {
            throw ByteFormError.malformed
        }
    }
}

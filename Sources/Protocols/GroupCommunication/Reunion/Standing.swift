import Automata

/// One founding of a group. Its views follow each other, and those of two lineages have nothing to do with
/// each other.
package struct Lineage: Hashable, Sendable {
    /// When the group was founded with nothing, in nanoseconds of its founder's calendar. A wrong clock
    /// changes which of two groups yields, and nothing else.
    package var origin: UInt64
    /// How often it was founded again since, with a survivor's state.
    package var generation: UInt64
    /// The name that the founder had when it decided to; it decides so once under each.
    package var founder: ProcessID
}

/// Which state a process has, also when it is no member any more.
package struct KeptState: Hashable, Sendable {
    package var lineage: Lineage
    package var view: UInt64
    /// How many went into it.
    package var multicasts: UInt64

    package init(_ lineage: Lineage, view: UInt64, multicasts: UInt64) {
        (self.lineage, self.view, self.multicasts) = (lineage, view, multicasts)
    }
}

/// A process's answer when another asks who is at its address.
package struct Standing: Hashable, Sendable {
    package enum Stage: UInt8, Sendable {
        /// It knows no group that could take it in.
        case seeking
        /// It has asked the members of `lineage`.
        case joining
        /// A member that hears too few of the others.
        case waiting
        /// A member of a group that goes on.
        case going
        case leaving
    }

    /// Where a process stands in its own list of seeds. The later case founds a group sooner.
    package enum Listing: UInt8, Sendable {
        case unlisted, listed, first
    }

    package var process: ProcessID
    /// Empty where it was given none.
    package var name: String
    package var stage = Stage.seeking
    package var listing = Listing.unlisted
    /// The lineage that it is a member of, or wants to join.
    package var lineage: Lineage?
    /// The last that it has installed, under whatever name.
    package var view: View?
    package var kept: KeptState?
    /// Whether `kept` is the state of its group as it is now.
    package var hasState = false
    /// The greatest among the members of its view.
    package var precedence: UInt64 = 0
    /// The application has told it to go on without the silent members.
    package var isImpatient = false

    package init(_ process: ProcessID, name: String) { (self.process, self.name) = (process, name) }

    /// Whether who asks it is taken in, and given the state.
    package var isOpen: Bool { stage == .going && hasState }
    /// Whether any multicast went into its state.
    var hasHistory: Bool { kept?.multicasts ?? 0 > 0 }
}

extension Lineage: WireForm {
    package func append(to form: inout ByteForm) {
        form.append(origin)
        form.append(generation)
        form.append(founder)
    }

    package init(from reader: inout ByteFormReader) throws {
        self.init(origin: try reader.word(), generation: try reader.word(), founder: try reader.process())
    }
}

extension KeptState: WireForm {
    package func append(to form: inout ByteForm) {
        lineage.append(to: &form)
        form.append(view)
        form.append(multicasts)
    }

    package init(from reader: inout ByteFormReader) throws {
        self.init(try Lineage(from: &reader), view: try reader.word(), multicasts: try reader.word())
    }
}

extension Standing: WireForm {
    package func append(to form: inout ByteForm) {
        form.append(process)
        form.append(Payload(name))
        for byte in [stage.rawValue, listing.rawValue, hasState ? 1 : 0, isImpatient ? 1 : 0] {
            form.append(byte)
        }
        form.append(precedence)
        // An optional travels as a list of one element at most.
        form.append([lineage].compactMap { $0 })
        form.append([view].compactMap { $0 }) { form, view in
            form.append(view.number)
            form.append(view.members) { $0.append($1) }
        }
        form.append([kept].compactMap { $0 })
    }

    package init(from reader: inout ByteFormReader) throws {
        self.init(try reader.process(), name: "\(try reader.payload())")
        guard let stage = Stage(rawValue: try reader.byte()),
            let listing = Listing(rawValue: try reader.byte())
        else { throw ByteFormError.malformed }
        (self.stage, self.listing) = (stage, listing)
        (hasState, isImpatient) = (try reader.byte() == 1, try reader.byte() == 1)
        precedence = try reader.word()
        lineage = try reader.list { try Lineage(from: &$0) }.first
        view = try reader.list { View(number: try $0.word(), members: try $0.list { try $0.process() }) }
            .first
        kept = try reader.list { try KeptState(from: &$0) }.first
    }
}

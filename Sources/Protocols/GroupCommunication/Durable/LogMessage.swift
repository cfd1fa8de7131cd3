import Automata

/// The messages between `DurableLog`s. They travel on reliable FIFO channels that end with the view.
package enum LogMessage: Hashable, Sendable {
    /// To the first member of the view, which answers with `plan` or `blocked`.
    case summary(LogSummary)
    case plan(EpochPlan)
    case blocked(MissingQuorum)
    /// To the leader, once the promise is durable. The sender cannot remove entries up to `applied`.
    case promised(epochEnds: [LogPosition], applied: UInt64, disk: UInt64)
    /// To the leader: a `Parcel`.
    case proposal(PackedPayloads)
    case append([LogEntry], first: UInt64)
    /// A part of an encoded `LogSnapshot`.
    case part(Payload, isLast: Bool)
    case partReceived
    /// The leader's log is durable at the sender up to this index.
    case accepted(UInt64)
    case committed(UInt64)

    /// The size of the application's data in the message.
    var contentBytes: Int {
        switch self {
        case .proposal(let parcel): parcel.whole.count
        case .append(let entries, _): entries.reduce(0) { $0 + $1.bytes }
        case .part(let bytes, _): bytes.count
        case .summary, .plan, .blocked, .promised, .partReceived, .accepted, .committed: 0
        }
    }
}

extension LogMessage: WireForm {
    private enum Tag: UInt8 {
        case summary = 1
        case plan, blocked, promised, proposal, append, part, partReceived, accepted, committed
    }

    package func append(to form: inout ByteForm) {
        switch self {
        case .summary(let summary):
            form.append(Tag.summary.rawValue)
            summary.append(to: &form)
        case .plan(let plan):
            form.append(Tag.plan.rawValue)
            plan.promise.append(to: &form)
            form.append(plan.leader)
            form.append(plan.members) { $0.append($1) }
        case .blocked(let missing):
            form.append(Tag.blocked.rawValue)
            form.append(flag: missing.isCreation)
            form.append(missing.needed)
            form.append(missing.names) { $0.append(Payload($1)) }
        case .promised(let ends, let applied, let disk):
            form.append(Tag.promised.rawValue)
            form.append(ends)
            form.append(applied)
            form.append(disk)
        case .proposal(let parcel):
            form.append(Tag.proposal.rawValue)
            form.append(parcel.whole)
        case .append(let entries, let first):
            form.append(Tag.append.rawValue)
            form.append(entries)
            form.append(first)
        case .part(let bytes, let isLast):
            form.append(Tag.part.rawValue)
            form.append(bytes)
            form.append(flag: isLast)
        case .partReceived: form.append(Tag.partReceived.rawValue)
        case .accepted(let index):
            form.append(Tag.accepted.rawValue)
            form.append(index)
        case .committed(let index):
            form.append(Tag.committed.rawValue)
            form.append(index)
        }
    }

    package init(from reader: inout ByteFormReader) throws {
        switch Tag(rawValue: try reader.byte()) {
        case .summary: self = .summary(try LogSummary(from: &reader))
        case .plan:
            self = .plan(
                EpochPlan(
                    promise: try EpochPromise(from: &reader), leader: try reader.process(),
                    members: try reader.list { try $0.process() }))
        case .blocked:
            self = .blocked(
                MissingQuorum(
                    isCreation: try reader.flag(), needed: try reader.word(),
                    names: try reader.list { "\(try $0.payload())" }))
        case .promised:
            self = .promised(
                epochEnds: try reader.list(), applied: try reader.word(), disk: try reader.word())
        case .proposal: self = .proposal(try reader.packedPayloads())
        case .append: self = .append(try reader.list(), first: try reader.word())
        case .part: self = .part(try reader.payload(), isLast: try reader.flag())
        case .partReceived: self = .partReceived
        case .accepted: self = .accepted(try reader.word())
        case .committed: self = .committed(try reader.word())
        case nil: throw ByteFormError.malformed
        }
    }
}

extension LogSummary: WireForm {
    package func append(to form: inout ByteForm) {
        form.append(disk)
        form.append(Payload(role.name))
        form.append(flag: role.isSeed)
        form.append(role.seedCount)
        promise.append(to: &form)
        last.append(to: &form)
        form.append(flag: isForced)
    }

    package init(from reader: inout ByteFormReader) throws {
        disk = try reader.word()
        role = SeedRole(
            name: "\(try reader.payload())", isSeed: try reader.flag(), seedCount: try reader.word())
        promise = try EpochPromise(from: &reader)
        last = try LogPosition(from: &reader)
        isForced = try reader.flag()
    }
}

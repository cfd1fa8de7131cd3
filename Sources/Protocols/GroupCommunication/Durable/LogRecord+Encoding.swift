import Automata

// These encodings are stored in state directories, so every later release must read them.

extension LogRecord: WireForm {
    package func append(to form: inout ByteForm) {
        switch self {
        case .promise(let promise):
            form.append(1 as UInt8)
            promise.append(to: &form)
        case .snapshot(let snapshot, let start):
            form.append(2 as UInt8)
            snapshot.append(to: &form)
            start.append(to: &form)
        case .entry(let entry, let index):
            form.append(3 as UInt8)
            entry.append(to: &form)
            form.append(index)
        }
    }

    package init(from reader: inout ByteFormReader) throws {
        switch try reader.byte() {
        case 1: self = .promise(try EpochPromise(from: &reader))
        case 2: self = .snapshot(try LogSnapshot(from: &reader), start: try LogPosition(from: &reader))
        case 3: self = .entry(try LogEntry(from: &reader), index: try reader.word())
        default: throw ByteFormError.malformed
        }
    }
}

extension LogPosition: WireForm {
    package func append(to form: inout ByteForm) {
        form.append(epoch)
        form.append(index)
    }

    package init(from reader: inout ByteFormReader) throws {
        self.init(epoch: try reader.word(), index: try reader.word())
    }
}

extension LogEntry: WireForm {
    package func append(to form: inout ByteForm) {
        form.append(epoch)
        switch content {
        case .view(let members):
            form.append(1 as UInt8)
            form.append(members) { $0.append($1) }
        case .multicast(let parcel, let sender):
            form.append(2 as UInt8)
            form.append(parcel.whole)
            form.append(sender)
        }
    }

    package init(from reader: inout ByteFormReader) throws {
        epoch = try reader.word()
        switch try reader.byte() {
        case 1: content = .view(try reader.list { try $0.process() })
        case 2: content = .multicast(try reader.packedPayloads(), from: try reader.process())
        default: throw ByteFormError.malformed
        }
    }
}

extension LogSnapshot: WireForm {
    package func append(to form: inout ByteForm) {
        position.append(to: &form)
        form.append(view.number)
        form.append(view.members) { $0.append($1) }
        table.append(to: &form)
        form.append(state)
    }

    package init(from reader: inout ByteFormReader) throws {
        position = try LogPosition(from: &reader)
        view = View(number: try reader.word(), members: try reader.list { try $0.process() })
        table = try DeliveryTable(from: &reader)
        state = try reader.payload()
    }
}

extension EpochPromise: WireForm {
    package func append(to form: inout ByteForm) {
        form.append(epoch)
        form.append(group)
        form.append(voters) { form, voter in
            form.append(voter.disk)
            form.append(voter.since)
            form.append(Payload(voter.name))
        }
    }

    package init(from reader: inout ByteFormReader) throws {
        self.init(
            epoch: try reader.word(), group: try reader.word(),
            voters: try reader.list {
                Voter(disk: try $0.word(), since: try $0.word(), name: "\(try $0.payload())")
            })
    }
}

extension ByteForm {
    mutating func append(flag: Bool) { append(flag ? 1 : 0 as UInt8) }
}

extension ByteFormReader {
    mutating func flag() throws -> Bool { try byte() == 1 }

    mutating func packedPayloads() throws -> PackedPayloads {
        guard let packed = PackedPayloads(try payload()) else { throw ByteFormError.malformed }
        return packed
    }
}

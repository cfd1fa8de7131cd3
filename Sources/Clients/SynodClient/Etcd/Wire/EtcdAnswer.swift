import ProtobufWire

/// A message of etcd's API that the client reads; the numbers of the fields are those of `etcdserverpb.proto`.
protocol EtcdAnswer {
    init()
    mutating func read(_ field: ProtobufReader.Field) throws(MalformedMessage)
}

extension EtcdAnswer {
    init(_ bytes: ArraySlice<UInt8>) throws(MalformedMessage) {
        self.init()
        var reader = ProtobufReader(bytes)
        while let field = try reader.next() { try read(field) }
    }
}

private struct Header: EtcdAnswer {
    var revision: Int64 = 0
    var cluster: UInt64 = 0

    mutating func read(_ field: ProtobufReader.Field) {
        if field.number == 1 {
            cluster = field.unsigned
        } else if field.number == 3 {
            revision = field.signed
        }
    }
}

/// An answer whose fields behind the header are a few numbers or one text.
struct PlainAnswer: EtcdAnswer {
    var revision: Int64 = 0
    var second: Int64 = 0
    var third: Int64 = 0
    var text = ""

    mutating func read(_ field: ProtobufReader.Field) throws(MalformedMessage) {
        switch field.number {
        case 1: revision = try Header(field.contents).revision
        case 2: (second, text) = (field.signed, field.text)
        case 3: third = field.signed
        default: break
        }
    }
}

extension Entry: EtcdAnswer {
    mutating func read(_ field: ProtobufReader.Field) {
        switch field.number {
        case 1: key = field.bytes
        case 2: created = field.signed
        case 3: modified = field.signed
        case 4: version = field.signed
        case 5: value = field.bytes
        case 6: lease = field.isSet ? Lease.ID(rawValue: field.signed) : nil
        default: break
        }
    }
}

extension Page: EtcdAnswer {
    mutating func read(_ field: ProtobufReader.Field) throws(MalformedMessage) {
        switch field.number {
        case 1: revision = try Header(field.contents).revision
        case 2: entries.append(try Entry(field.contents))
        case 3: hasMore = field.isSet
        case 4: count = Int(field.signed)
        default: break
        }
    }
}

extension TransactionResult: EtcdAnswer {
    mutating func read(_ field: ProtobufReader.Field) throws(MalformedMessage) {
        switch field.number {
        case 1: revision = try Header(field.contents).revision
        case 2: succeeded = field.isSet
        case 3:
            var reader = ProtobufReader(field.contents)
            while let answer = try reader.next() {
                switch StepRequest.Kind(rawValue: answer.number) {
                case .get: steps.append(.get(try Page(answer.contents)))
                case .put: steps.append(.put(previous: try Self.entries(2, in: answer).first))
                case .delete:
                    let count = Int(try PlainAnswer(answer.contents).second)
                    steps.append(.delete(count: count, previous: try Self.entries(3, in: answer)))
                case .transaction: steps.append(.transaction(try TransactionResult(answer.contents)))
                case nil: break
                }
            }
        default: break
        }
    }

    private static func entries(_ number: Int, in answer: ProtobufReader.Field) throws(MalformedMessage)
        -> [Entry]
    {
        var (reader, entries) = (ProtobufReader(answer.contents), [Entry]())
        while let field = try reader.next() {
            if field.number == number { entries.append(try Entry(field.contents)) }
        }
        return entries
    }
}

extension WatchEvent: EtcdAnswer {
    mutating func read(_ field: ProtobufReader.Field) throws(MalformedMessage) {
        switch field.number {
        case 1: kind = field.isSet ? .delete : .put
        case 2: entry = try Entry(field.contents)
        case 3: previous = try Entry(field.contents)
        default: break
        }
    }
}

struct WatchAnswer: EtcdAnswer {
    var revision: Int64 = 0
    var cluster: UInt64 = 0
    /// -1 in a response to a request for progress.
    var id: Int64 = 0
    var isCreated = false
    var isCancelled = false
    var compactRevision: Int64 = 0
    var reason = ""
    var events: [WatchEvent] = []

    mutating func read(_ field: ProtobufReader.Field) throws(MalformedMessage) {
        switch field.number {
        case 1:
            let header: Header = try Header(field.contents)
            (revision, cluster) = (header.revision, header.cluster)
        case 2: id = field.signed
        case 3: isCreated = field.isSet
        case 4: isCancelled = field.isSet
        case 5: compactRevision = field.signed
        case 6: reason = field.text
        case 11: events.append(try WatchEvent(field.contents))
        default: break
        }
    }
}

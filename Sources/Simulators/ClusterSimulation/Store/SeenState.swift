import Coordination

/// What a client sees that reads a key: the store's revision, and the value.
struct SeenState: Hashable {
    let revision: Int64
    let key: [UInt8]
    let value: [UInt8]?

    init(of key: [UInt8], in reader: any OrderedReader) throws {
        let found = try KeyValueReader(reader).range(RangeQuery(range: KeyRange(key: key)))
        self.key = key
        revision = found.revision
        value = found.keyValues.first?.value
    }
}

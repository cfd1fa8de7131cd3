/// What a watch tells its client. Events of other kinds are of the client's own making.
struct WatchedEvent: Hashable {
    enum Kind: Int32, CaseIterable {
        case nodeCreated = 1
        case nodeDeleted = 2
        case nodeDataChanged = 3
        case nodeChildrenChanged = 4
    }

    var kind: Kind
    var path: [UInt8]

    /// That the client is connected, which it knows: a server says nothing else.
    fileprivate static let connected: Int32 = 3
}

extension JuteWriter {
    /// Servers before 3.9 write -1 for the revision of every event, later ones that of the change.
    mutating func event(_ event: WatchedEvent, zxid: Int64 = -1) {
        frame(ReplyHeader(xid: RequestHeader.watchEventXid, zxid: zxid, error: 0)) {
            $0.int(event.kind.rawValue)
            $0.int(WatchedEvent.connected)
            $0.buffer(event.path)
        }
    }
}

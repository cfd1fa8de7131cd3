import Automata

/// What stands before every request after the handshake.
struct RequestHeader: Hashable {
    /// The client's number for the request, which the reply repeats.
    var xid: Int32
    /// An `Opcode`, or something else.
    var opcode: Int32

    /// Numbers of what does not stand in the order of requests and replies.
    static let watchEventXid: Int32 = -1
    static let pingXid: Int32 = -2
    static let authXid: Int32 = -4
}

extension RequestHeader {
    init(reading reader: inout JuteReader) throws(RequestFault) {
        xid = try reader.int()
        opcode = try reader.int()
    }
}

/// What a client may ask, in ZooKeeper's numbers.
enum Opcode: Int32, CaseIterable {
    case create = 1
    case delete = 2
    case exists = 3
    case getData = 4
    case setData = 5
    case getACL = 6
    case setACL = 7
    case getChildren = 8
    case sync = 9
    case ping = 11
    case getChildren2 = 12
    /// Only within `multi`.
    case check = 13
    case multi = 14
    case create2 = 15
    case reconfig = 16
    case checkWatches = 17
    case removeWatches = 18
    case createContainer = 19
    case deleteContainer = 20
    case createTTL = 21
    case multiRead = 22
    case auth = 100
    case setWatches = 101
    case sasl = 102
    case getEphemerals = 103
    case getAllChildrenNumber = 104
    case setWatches2 = 105
    case addWatch = 106
    case whoAmI = 107
    case closeSession = -11
}

// The storage accounting of ZooKeeper's state, and the checks of its rows after a restore.
extension TreeSpace {
    public static var apiName: String { "zookeeper" }

    /// The rows of the tree check their own ranges when they are decoded.
    public static func checkRestored(_ numbers: RestoredNumbers) throws {
        _ = try TreeState(from: numbers.reader)
    }
}

extension TreeCommand {
    public var storageDemand: StorageDemand {
        // A ZooKeeper client cannot delete anything without a session.
        if case .openSession = self { return .exempt }
        return takesRoom ? .growth : .exempt
    }
}

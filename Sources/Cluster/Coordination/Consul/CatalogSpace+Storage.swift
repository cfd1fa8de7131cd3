// The storage accounting of Consul's state, and the checks of its rows after a restore.
extension CatalogSpace {
    public static var apiName: String { "consul" }

    /// The server trims tombstones by itself.
    public static func countsAsUsage(rowKey: UnsafeRawBufferPointer) -> Bool {
        !CatalogTable.gone.has(rowKey) && !CatalogTable.deletions.has(rowKey)
    }

    public static func checkRestored(_ numbers: RestoredNumbers) throws {
        let state = try CatalogState(from: numbers.reader)
        try numbers.check("Consul counter", state.timed, state.goneKeys, state.events, state.window.bytes)
        try numbers.check(
            "Consul index", state.keysIndex, state.sessionsIndex, state.nodesIndex, state.servicesIndex,
            state.checksIndex, state.extinctIndex, state.goneFloor, state.window.floor, state.window.mark)
        try numbers.check("Consul clock", state.clock)
    }
}

extension CatalogCommand {
    public var storageDemand: StorageDemand {
        guard !takesRoom else { return .growth }
        switch self {
        case .updateCheck(_, _, _, let output): return output.isEmpty ? .exempt : .upkeep
        case .key(let operation, _): return Self.storesValue(.key(operation)) ? .upkeep : .exempt
        case .transaction(let operations):
            return operations.contains(where: Self.storesValue) ? .upkeep : .exempt
        default: return .exempt
        }
    }

    /// The release of a Consul lock also replaces the value of its key.
    private static func storesValue(_ operation: TransactionOperation) -> Bool {
        guard case .key(.put(_, let value, _, _)) = operation else { return false }
        return !value.isEmpty
    }
}

// ZooKeeper has no recursive deletion. Only the end of a session deletes an unbounded number of znodes.
extension TreeSpace: StagingSpace {
    static func sizeProbe(for payload: UnsafeRawBufferPointer, version: UInt8) throws -> SizeProbe? {
        guard TreeCommand.closesSession(payload),
            case .closeSession(let session, _) = try TreeCommand(decoding: payload, version: version)
        else { return nil }
        return SizeProbe { try visitEphemerals(of: session, in: $0, within: $1) }
    }

    static func sizeProbe(forEndOf lease: LeaseID) -> SizeProbe? {
        SizeProbe { try visitEphemerals(of: session(of: lease, in: $0), in: $0, within: $1) }
    }

    private static func visitEphemerals(
        of session: SessionID, in reader: any OrderedReader, within allowance: WorkAllowance
    ) throws {
        try TreeTable.owned.visit(from: session.tableKey, in: reader) { _, _ in
            try allowance.spend()
            return true
        }
    }
}

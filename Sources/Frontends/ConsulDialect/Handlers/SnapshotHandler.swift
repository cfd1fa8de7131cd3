import Coordination
import Endpoints
import NIOCore

/// `/v1/snapshot`: saves and restores the Consul state. Both need `acl:write`, because a snapshot contains the tokens.
struct SnapshotHandler: CallScoped {
    /// Of the rows that one command has.
    private static let mostBytesAtOnce = 256 << 10
    /// The writes of other APIs wait while the members store one part.
    private static let mostRowsAtOnce: Int = 256

    let call: ConsulCall

    func handle() throws(ConsulFault) {
        try store.rights().demand(.write, .acl)
        guard request.method == .PUT else {
            return try queryRunner.find { reader, allowance in
                // It would keep the event loop for long.
                guard allowance == nil else { throw WorkAllowance.Spent() }
                let rows = try reader.all.snapshot()
                let sessions: JSONValue = SnapshotArchive.sessionList(try reader.all.sessions())
                guard SnapshotArchive.isRestorable(rows, sessions: sessions) else {
                    throw ConsulFault(
                        "the snapshot could not be restored, because it would exceed \(SnapshotArchive.limitText). "
                            + "Use synod backup, which has no limit")
                }
                let index = max(
                    try reader.all.keysIndex(), try reader.all.servicesIndex(),
                    try reader.all.documentsIndex())
                let archive = SnapshotArchive.encoded(rows, sessions: sessions, index: index)
                var answer = ConsulAnswer(body: .raw(archive))
                answer.type = "application/x-gzip"
                return Finding(
                    answer: answer, index: index, changed: index, watched: CatalogKind.key.range(of: []))
            }
        }
        let (kept, archive) = (NIOLoopBound(self, eventLoop: endpoint.eventLoop), request.body)
        let needsTokens: Bool = endpoint.server.access.settings.isOn
        endpoint.server.reads.submit(for: ObjectIdentifier(call)) {
            let contents = Result { () throws(SnapshotArchive.Fault) in
                try SnapshotArchive.contents(of: archive, needsTokens: needsTokens)
            }
            kept.eventLoop.execute {
                let handler: SnapshotHandler = kept.value
                guard !handler.call.isOver else { return }
                switch contents {
                case .success(let contents): handler.restore(contents)
                case .failure(let fault): handler.call.fail(ConsulFault(fault.text))
                }
                handler.endpoint.flush()
            }
        }
    }

    private func restore(_ contents: SnapshotArchive.Contents) {
        let picture = UniqueID(high: .random(in: 0...UInt64.max), low: .random(in: 0...UInt64.max))
        let sessions: [SnapshotRow] = contents.sessions.flatMap(\.creation).map(SessionRestore.row)
        send((contents.rows + sessions)[...], of: picture, from: 0, contents)
    }

    private func send(
        _ rows: ArraySlice<SnapshotRow>, of picture: UniqueID, from number: UInt64,
        _ contents: SnapshotArchive.Contents
    ) {
        var (end, bytes) = (rows.startIndex, 0)
        while end < rows.endIndex, bytes < Self.mostBytesAtOnce, end - rows.startIndex < Self.mostRowsAtOnce {
            bytes += rows[end].key.count + rows[end].value.count + 16
            end += 1
        }
        let part = SnapshotPart(
            of: picture, from: number, Array(rows[..<end]), isLast: end == rows.endIndex)
        guard part.isLast else {
            return call.submit(.restore(part)) { [self] outcome in
                try Self.checkRestore(outcome)
                send(rows[end...], of: picture, from: number + UInt64(part.rows.count), contents)
                endpoint.flush()
                return nil
            }
        }
        // The handler gets the outcome of the restore, and then one for each session, lock and query.
        var pending: Int = contents.sessions.reduce(1) { $0 + $1.creation.count }
        var skipped: [String: Int] = contents.skipped
        let handler: ConsulCall.OutcomeHandler = { [self] outcome in
            try Self.checkRestore(outcome)
            if let omission: String = Self.omission(outcome) { skipped[omission, default: 0] += 1 }
            pending -= 1
            return pending == 0 ? reportRestore(skipped) : nil
        }
        let jump = RevisionJump(toClockAt: ClientTraffic.unixMilliseconds)
        call.submit(SessionRestore(nil, jump: jump)) { [self] _ in
            call.submit(SessionRestore(part, jump: jump), handler)
            endpoint.flush()
            return nil
        }
    }

    private static func checkRestore(_ outcome: CatalogOutcome) throws(ConsulFault) {
        if case .noSuchPlace = outcome {
            throw ConsulFault("another snapshot was restored concurrently; try again")
        }
        if case .unreadableSnapshot = outcome {
            throw ConsulFault("the snapshot contains a row that cannot be decoded; nothing was restored")
        }
    }

    private static func omission(_ outcome: CatalogOutcome) -> String? {
        switch outcome {
        case .refusedSession: "sessions whose node or check is missing or critical"
        case .refusedKey(.noSession, _): "locks of skipped sessions"
        case .refusedKey(.held, _): "locks that another client has acquired"
        case .refusedKey(.delayed, _): "locks that are in the lock delay of an earlier holder"
        case .refusedQuery: "prepared queries of skipped sessions, or whose name is taken"
        default: nil
        }
    }

    private func reportRestore(_ skipped: [String: Int]) -> ConsulAnswer {
        let lines: [String] = skipped.map { "Skipped \($0.key): \($0.value)" }.sorted()
        for line: String in lines { endpoint.server.settings.log("restored a snapshot of Consul. \(line)") }
        return ConsulAnswer(body: lines.isEmpty ? .none : .text(lines.map { $0 + "\n" }.joined()))
    }
}

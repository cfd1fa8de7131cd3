import Coordination
import NIOCore

// `/v1/snapshot`: everything that this family's clients have put there, as a file.
extension ConsulCall {
    /// Of the rows that one command has.
    private static let mostBytesAtOnce = 256 << 10

    func answerSnapshot() throws(ConsulFault) {
        try rights().demand(.write, .acl)
        guard method == .PUT else {
            return try find { reader, allowance in
                // It would keep the event loop for long.
                guard allowance == nil else { throw WorkAllowance.Spent() }
                let rows = try reader.all.snapshot()
                let index = max(
                    try reader.all.keysIndex(), try reader.all.servicesIndex(),
                    try reader.all.documentsIndex())
                let archive = SnapshotArchive.encoded(rows, index: index)
                var answer = ConsulAnswer(body: .raw(archive))
                answer.type = "application/x-gzip"
                return Finding(
                    answer: answer, index: index, changed: index, watched: CatalogKind.key.range(of: []))
            }
        }
        let (kept, body) = (NIOLoopBound(self, eventLoop: endpoint.eventLoop), body)
        let needsTokens: Bool = endpoint.server.access.settings.isOn
        endpoint.server.reads.submit(for: ObjectIdentifier(self)) {
            let contents = Result { () throws(SnapshotArchive.Fault) in
                try SnapshotArchive.contents(of: body, needsTokens: needsTokens)
            }
            kept.eventLoop.execute {
                let call = kept.value
                guard !call.isOver else { return }
                switch contents {
                case .success(let contents):
                    let picture = UniqueID(
                        high: .random(in: 0...UInt64.max), low: .random(in: 0...UInt64.max))
                    call.send(contents.rows[...], of: picture, from: 0, reporting: contents.omissions)
                case .failure(let fault): call.fail(ConsulFault(fault.text))
                }
                call.endpoint.flush()
            }
        }
    }

    private func send(
        _ rows: ArraySlice<SnapshotRow>, of picture: UniqueID, from number: UInt64,
        reporting omissions: [String]
    ) {
        var (end, bytes) = (rows.startIndex, 0)
        while end < rows.endIndex, bytes < Self.mostBytesAtOnce {
            bytes += rows[end].key.count + rows[end].value.count + 16
            end += 1
        }
        let part = SnapshotPart(
            of: picture, from: number, Array(rows[..<end]), isLast: end == rows.endIndex)
        submit(.restore(part)) { [self] outcome in
            if case .noSuchPlace = outcome {
                throw ConsulFault("another snapshot was restored concurrently; try again")
            }
            if case .unreadableSnapshot = outcome {
                throw ConsulFault("the snapshot contains a row that cannot be decoded; nothing was restored")
            }
            guard end < rows.endIndex else {
                for line: String in omissions {
                    endpoint.server.settings.log("restored a snapshot of Consul. \(line)")
                }
                return ConsulAnswer(
                    body: omissions.isEmpty ? .none : .text(omissions.map { $0 + "\n" }.joined()))
            }
            send(rows[end...], of: picture, from: number + UInt64(part.rows.count), reporting: omissions)
            endpoint.flush()
            return nil
        }
    }
}

import Coordination

/// What a read has found, and what to watch if that is not newer than what the client knows.
struct Finding: Sendable {
    /// The headers that describe the read.
    enum Told: Sendable { case all, consistency, contact, index, nothing }

    var answer: ConsulAnswer
    /// The index that the client is told.
    var index: Int64
    /// When the requested data last changed. For data that is absent, this differs from `index`.
    var changed: Int64
    var watched: KeyRange
    var tells = Told.all
    /// False if the body was dropped because the request was expected to go on waiting.
    var hasBody: Bool = true

    func isNewer(than known: UInt64) -> Bool { changed > 0 && UInt64(changed) > known }
}

extension Finding {
    /// A service that was never registered has the index at which any service was last removed.
    init(_ answer: ConsulAnswer, about service: String, in reader: SeenCatalog) throws {
        let changed: Int64 = try reader.all.index(of: .service, service)
        self.init(
            answer: answer, index: changed > 0 ? changed : try reader.all.lastEndOfService(),
            changed: changed, watched: CatalogKind.service.place(service), tells: .consistency)
    }

    init(_ answer: ConsulAnswer, about kind: CatalogDocument.Kind, in reader: SeenCatalog) throws {
        let index: Int64 = try reader.all.documentsIndex(kind)
        self.init(answer: answer, index: index, changed: index, watched: kind.range)
    }

    /// For the documents of the service mesh, whose index is at least that at which `node` was registered.
    init(_ answer: ConsulAnswer, ofProxies kind: CatalogDocument.Kind, _ node: String, in reader: SeenCatalog)
        throws
    {
        let begun: Int64 = try reader.all.node(node)?.created ?? 1
        let index: Int64 = max(begun, try reader.all.documentsIndex(kind))
        self.init(answer: answer, index: index, changed: index, watched: kind.range)
    }
}

import Coordination

// Documents of the catalog, whatever they are about.
extension ConsulCall {
    static func newDocument(
        _ kind: CatalogDocument.Kind, _ name: String, _ value: JSONValue
    ) -> CatalogDocument {
        CatalogDocument(kind, name, text: String(decoding: value.encoded(), as: UTF8.self))
    }

    /// Changes documents; `answer` is given the first of them as it is kept now, or nil where it is gone.
    func change(
        _ changes: [DocumentChange], refused: @escaping (DocumentRefusal) -> ConsulAnswer,
        _ answer: @escaping (CatalogDocument?, CatalogReader) throws -> ConsulAnswer
    ) {
        submit(.changeDocuments(changes)) { [self] outcome in
            if case .refusedDocuments(let refusal) = outcome { return refused(refusal) }
            // The client may have taken its own rights away.
            return try endpoint.service.read { view in
                let reader = CatalogReader(view)
                guard case .put(let document, _)? = changes.first else { return try answer(nil, reader) }
                return try answer(try reader.document(document.kind, document.name), reader)
            }
        }
    }

    /// Those of a kind that `shown` tells something of.
    func list(
        _ kind: CatalogDocument.Kind,
        _ shown: @escaping @Sendable (CatalogDocument, SeenCatalog) throws -> JSONValue?
    ) throws(ConsulFault) {
        try find { reader, _ in
            let found = try reader.all.documents(kind).compactMap { try shown($0, reader) }
            return try Self.finding(.json(.list(found)), about: kind, in: reader)
        }
    }

    static func finding(
        _ answer: ConsulAnswer, about kind: CatalogDocument.Kind, in reader: SeenCatalog
    ) throws -> Finding {
        let index = try reader.all.documentsIndex(kind)
        return Finding(answer: answer, index: index, changed: index, watched: kind.range)
    }

    /// An answer that is told with the index of what was looked for.
    static func absent(_ fault: ConsulFault) -> ConsulAnswer {
        ConsulAnswer(status: fault.status, body: .text(fault.text))
    }
}

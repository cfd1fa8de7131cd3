import Coordination

/// Writes and lists the JSON documents that hold ACL objects, intentions, config entries and settings. It checks no
/// permission, so the handler must do that first.
struct DocumentStore: CallScoped {
    let call: ConsulCall

    /// Changes documents in one command. `answer` gets the first of them as it is stored now, or nil if it is gone.
    func change(
        _ changes: [DocumentChange], refused: @escaping (DocumentRefusal) -> ConsulAnswer,
        _ answer: @escaping (CatalogDocument?, CatalogReader) throws -> ConsulAnswer
    ) {
        call.submit(.changeDocuments(changes)) { [self] outcome in
            if case .refusedDocuments(let refusal) = outcome { return refused(refusal) }
            // The client may have taken its own rights away.
            return try endpoint.service.read { view in
                let reader = CatalogReader(view)
                guard case .put(let document, _)? = changes.first else { return try answer(nil, reader) }
                return try answer(try reader.document(document.kind, document.name), reader)
            }
        }
    }

    /// As `change`, and responds with whether the changes were made.
    func apply(_ changes: [DocumentChange]) {
        change(changes) { _ in
            .json(.flag(false))
        } _: { _, _ in
            .json(.flag(true))
        }
    }

    func put(_ document: CatalogDocument, index: UInt64?) { apply([.put(document, index: index)]) }

    func remove(_ kind: CatalogDocument.Kind, _ name: String) { apply([.remove(kind, name, index: nil)]) }

    /// Responds with the documents of a kind for which `shown` returns a value.
    func list(
        _ kind: CatalogDocument.Kind,
        _ shown: @escaping @Sendable (CatalogDocument, SeenCatalog) throws -> JSONValue?
    ) throws(ConsulFault) {
        try queryRunner.find { reader, _ in
            let found = try reader.all.documents(kind).compactMap { try shown($0, reader) }
            return try Finding(.json(.list(found)), about: kind, in: reader)
        }
    }
}

extension CatalogDocument {
    init(_ kind: Kind, _ name: String, json: JSONValue) {
        self.init(kind, name, text: String(decoding: json.encoded(), as: UTF8.self))
    }
}

extension ConsulAnswer {
    /// An error that is sent like any other response. In a `Finding`, it gets the index of what was looked for.
    init(_ fault: ConsulFault) { self.init(status: fault.status, body: .text(fault.text)) }
}

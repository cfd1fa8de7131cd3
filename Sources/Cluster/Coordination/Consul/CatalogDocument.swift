import Automata

/// Something that the dialect keeps whole and whose meaning it alone knows, such as a token or a policy.
public struct CatalogDocument: Hashable, Sendable {
    /// Stored rows have these numbers.
    public enum Kind: UInt8, Sendable {
        /// What is set once for the whole cluster.
        case setting = 0
        case token = 1
        case policy = 2
        case role = 3
        case loginMethod = 4
        case bindingRule = 5
        /// What clients want to know of proxies, which nobody here runs.
        case proxySetting = 6
        case intention = 7
        /// How far a node is from others.
        case distance = 8
    }

    public var kind: Kind
    /// Unique among its kind.
    public var name: String
    /// Another name by which it is found, unique as well; empty for none.
    public var alias = ""
    public var text: String
    public internal(set) var created: Int64 = 0
    public internal(set) var modified: Int64 = 0

    public init(_ kind: Kind, _ name: String, text: String) {
        (self.kind, self.name, self.text) = (kind, name, text)
    }
}

public enum DocumentChange: Hashable, Sendable {
    /// With an index only where it was changed last there; 0 for one that is not there.
    case put(CatalogDocument, index: UInt64?)
    case remove(CatalogDocument.Kind, String, index: UInt64?)
}

extension DocumentChange {
    fileprivate func removes(_ document: CatalogDocument) -> Bool {
        guard case .remove(document.kind, let name, _) = self else { return false }
        return StableUnicode.areEqual(name, document.name)
    }
}

/// Why documents stay as they are.
public enum DocumentRefusal: Hashable, Sendable {
    /// One was changed at another index, which is that.
    case staleIndex(Int64)
    case aliasTaken
}

extension CommandEncoder {
    private mutating func write(index: UInt64?) {
        write(index == nil ? UInt8(0) : 1)
        if let index { write(index) }
    }

    mutating func write(_ change: DocumentChange) {
        switch change {
        case .put(let document, let index):
            write(UInt8(0))
            write(document.kind.rawValue)
            for text in [document.name, document.alias, document.text] { write(text) }
            write(index: index)
        case .remove(let kind, let name, let index):
            write(UInt8(1))
            write(kind.rawValue)
            write(name)
            write(index: index)
        }
    }

    mutating func write(row document: CatalogDocument) {
        write(document.created)
        write(document.modified)
        write(document.alias)
        write(document.text)
    }
}

extension CommandDecoder {
    mutating func documentChange() throws -> DocumentChange {
        let removes = try flags(below: 2) == 1
        guard let kind = CatalogDocument.Kind(rawValue: try byte()) else {
            throw CommandDecodingError.malformed
        }
        let name = try text()
        guard !removes else {
            return .remove(kind, name, index: try flags(below: 2) == 1 ? try number() : nil)
        }
        let alias = try text()
        var document = CatalogDocument(kind, name, text: try text())
        document.alias = alias
        return .put(document, index: try flags(below: 2) == 1 ? try number() : nil)
    }
}

extension CatalogDocument {
    /// - Parameter name: as its row is named.
    init(_ kind: Kind, _ name: [UInt8], row: UnsafeRawBufferPointer) throws {
        self = try StoreError.reading("a document of the catalog") {
            var reader = CommandDecoder(row)
            let (created, modified) = (try reader.signedNumber(), try reader.signedNumber())
            let alias = try reader.text()
            var document = CatalogDocument(
                kind, String(decoding: name, as: UTF8.self), text: try reader.text())
            (document.created, document.modified, document.alias) = (created, modified, alias)
            return document
        }
    }

    static func row(_ kind: Kind, _ name: String) -> [UInt8] { [kind.rawValue] + Array(name.utf8) }
}

extension CatalogSpace {
    /// All of them take effect, or none.
    mutating func onDocuments(_ changes: [DocumentChange], in turn: inout Turn) throws -> CatalogOutcome {
        let reader = CatalogReader(turn.transaction)
        for change in changes {
            let (kind, name, index): (CatalogDocument.Kind, String, UInt64?)
            switch change {
            case .put(let document, let wanted):
                (kind, name, index) = (document.kind, document.name, wanted)
                if !document.alias.isEmpty, let owner = try reader.document(kind, alias: document.alias),
                    !StableUnicode.areEqual(owner.name, name), !changes.contains(where: { $0.removes(owner) })
                {
                    return .refusedDocuments(.aliasTaken)
                }
            case .remove(let removed, let removedName, let wanted):
                (kind, name, index) = (removed, removedName, wanted)
            }
            let modified = try reader.document(kind, name)?.modified ?? 0
            guard index == nil || index == UInt64(modified) else {
                return .refusedDocuments(.staleIndex(modified))
            }
        }
        for change in changes {
            switch change {
            case .put(let document, _): try put(document, in: &turn)
            case .remove(let kind, let name, _): try remove(kind, name, in: &turn)
            }
        }
        try state.write(to: turn.transaction)
        return .done(index: turn.nextRevision)
    }

    mutating func put(_ wanted: CatalogDocument, in turn: inout Turn) throws {
        let known = try CatalogReader(turn.transaction).document(wanted.kind, wanted.name)
        var document = wanted
        (document.created, document.modified) = (known?.created ?? turn.nextRevision, turn.nextRevision)
        let row = CatalogDocument.row(document.kind, document.name)
        if let known, known.alias != document.alias { try removeAlias(of: known, in: turn) }
        if !document.alias.isEmpty {
            try CatalogTable.aliases.put(
                Array(document.name.utf8), for: CatalogDocument.row(document.kind, document.alias),
                in: turn.transaction)
        }
        var encoder = CommandEncoder(capacity: 32 + document.text.utf8.count)
        encoder.write(row: document)
        try CatalogTable.documents.put(encoder.bytes, for: row, in: turn.transaction)
        try note(row, isThere: true, in: &turn)
    }

    private mutating func remove(
        _ kind: CatalogDocument.Kind, _ name: String, in turn: inout Turn
    ) throws {
        guard let known = try CatalogReader(turn.transaction).document(kind, name) else { return }
        try removeAlias(of: known, in: turn)
        let row = CatalogDocument.row(kind, name)
        try CatalogTable.documents.remove(row, in: turn.transaction)
        try note(row, isThere: false, in: &turn)
    }

    private func removeAlias(of document: CatalogDocument, in turn: Turn) throws {
        guard !document.alias.isEmpty else { return }
        try CatalogTable.aliases.remove(
            CatalogDocument.row(document.kind, document.alias), in: turn.transaction)
    }

    private mutating func note(_ row: [UInt8], isThere: Bool, in turn: inout Turn) throws {
        var revision: [UInt8] = []
        revision.appendBigEndian(turn.nextRevision)
        // Of its kind, and of all.
        for place in [[row[0]], []] {
            try CatalogTable.places.put(
                revision, for: [CatalogKind.document.rawValue] + place, in: turn.transaction)
        }
        try record(.document, row, isThere: isThere, in: &turn)
    }
}

extension CatalogReader {
    public func document(_ kind: CatalogDocument.Kind, _ name: String) throws -> CatalogDocument? {
        try CatalogTable.documents.withValue(of: CatalogDocument.row(kind, name), in: reader) {
            try CatalogDocument(kind, Array(name.utf8), row: $0)
        }
    }

    public func document(_ kind: CatalogDocument.Kind, alias: String) throws -> CatalogDocument? {
        guard let name = try CatalogTable.aliases.value(of: CatalogDocument.row(kind, alias), in: reader)
        else { return nil }
        return try document(kind, String(decoding: name, as: UTF8.self))
    }

    /// By name.
    public func documents(_ kind: CatalogDocument.Kind) throws -> [CatalogDocument] {
        var found: [CatalogDocument] = []
        try CatalogTable.documents.visit(from: [kind.rawValue], in: reader) { key, value in
            found.append(try CatalogDocument(kind, Array(key.dropFirst()), row: value))
            return true
        }
        return found
    }

    /// Of the last change of any document of the kind, or of any kind; 0 before the first.
    public func documentsIndex(_ kind: CatalogDocument.Kind? = nil) throws -> Int64 {
        let place = [CatalogKind.document.rawValue] + (kind.map { [$0.rawValue] } ?? [])
        return try CatalogTable.places.withValue(of: place, in: reader) { $0.bigEndian(Int64.self, at: 0) }
            ?? 0
    }
}

extension CatalogDocument.Kind {
    /// What is heard of all documents of the kind.
    public var range: KeyRange { CatalogKind.document.range(of: [rawValue]) }
}

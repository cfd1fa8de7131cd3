import Coordination

/// A search of Consul's catalog that ignores case. `tag:NAME` finds exactly that tag. Any other text may be part of a name,
/// an ID, an address, a tag, or metadata in the form `NAME=VALUE`.
struct CatalogSearch: Sendable {
    private static let maxBytes: Int = 4096

    private let text: [UInt8]
    private let tag: String?

    init(_ query: String) throws(AdminFailure) {
        guard query.utf8.count <= Self.maxBytes else {
            throw .invalid("search for up to \(Self.maxBytes) bytes")
        }
        text = Array(query.lowercased().utf8)
        tag = query.hasPrefix("tag:") ? query.dropFirst("tag:".count).lowercased() : nil
    }

    func matches(_ service: ServiceRow, on node: @autoclosure () -> CatalogHealth.Node?) -> Bool {
        guard !text.isEmpty else { return true }
        let tags: [String] = Self.strings(service.tags)
        if let tag { return tags.contains { $0.lowercased() == tag } }
        let host: CatalogHealth.Node? = node()
        let address: String = service.address.isEmpty ? host?.address ?? "" : Self.string(service.address)
        let names: [String] = [
            Self.string(service.name), Self.string(service.id), host?.name ?? "",
            "\(address):\(service.port)",
        ]
        return isPart(of: names) || isPart(of: tags) || isPart(of: Self.pairs(service.meta))
    }

    func matches(_ node: NodeRow) -> Bool {
        text.isEmpty || isPart(of: [Self.string(node.name), Self.string(node.address)])
            || isPart(of: Self.pairs(node.meta))
    }

    private func isPart(of candidates: [String]) -> Bool {
        candidates.contains { (candidate: String) in
            let bytes: [UInt8] = Array(candidate.lowercased().utf8)
            return bytes.indices.contains { bytes[$0] == text[0] && bytes[$0...].starts(with: text) }
        }
    }

    static func strings(_ stored: StoredList?) -> [String] {
        guard var list: StoredList = stored else { return [] }
        return (0..<list.count).map { _ in string(list.nextString()) }
    }

    private static func pairs(_ stored: StoredList?) -> [String] {
        guard var list: StoredList = stored else { return [] }
        return (0..<list.count).map { _ in string(list.nextString()) + "=" + string(list.nextString()) }
    }

    private static func string(_ bytes: UnsafeRawBufferPointer) -> String {
        String(decoding: bytes, as: UTF8.self)
    }
}

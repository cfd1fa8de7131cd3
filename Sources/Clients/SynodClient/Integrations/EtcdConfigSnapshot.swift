#if Configuration
    import Configuration

    #if canImport(FoundationEssentials)
        import FoundationEssentials
    #else
        import Foundation
    #endif

    /// The keys below a prefix at one revision, and how their values are read as configuration.
    struct EtcdConfigSnapshot: ConfigSnapshot, CustomReflectable {
        let prefix: String
        let secrets: SecretsSpecifier<String, String>
        /// By the key without the prefix.
        private(set) var values: [[UInt8]: [UInt8]] = [:]

        var providerName: String { "EtcdConfigProvider" }
        /// Printing or dumping must not show values, which may be secrets.
        var customMirror: Mirror { Mirror(self, children: ["prefix": prefix, "count": values.count]) }
        var emptied: EtcdConfigSnapshot { EtcdConfigSnapshot(prefix: prefix, secrets: secrets) }

        static func name(of key: AbsoluteConfigKey) -> String { key.components.joined(separator: "/") }

        mutating func add(_ entries: [Entry]) {
            for entry in entries { values[Array(entry.key.dropFirst(prefix.utf8.count))] = entry.value }
        }

        func value(forKey key: AbsoluteConfigKey, type: ConfigType) throws -> LookupResult {
            let name: String = Self.name(of: key)
            guard let bytes: [UInt8] = values[name.storedBytes] else {
                return LookupResult(encodedKey: prefix + name, value: nil)
            }
            guard let content: ConfigContent = Self.content(of: bytes, as: type) else {
                throw ClientError(
                    .undecodable,
                    "the value of \((prefix + name).debugDescription) is not of the type \(type)")
            }
            let isSecret: Bool = secrets.isSecret(key: name, value: String(decoding: bytes, as: UTF8.self))
            return LookupResult(encodedKey: prefix + name, value: ConfigValue(content, isSecret: isSecret))
        }

        /// Text loses a byte order mark and the white space around it, which `etcdctl put KEY < FILE` leaves there.
        private static func content(of bytes: [UInt8], as type: ConfigType) -> ConfigContent? {
            guard type != .bytes else { return .bytes(bytes) }
            guard let whole = String(bytes: bytes, encoding: .utf8) else { return nil }
            let text: String = trimmed(whole[...])
            switch type {
            case .string, .bytes: return .string(text)
            case .int: return Int(text).map { .int($0) }
            case .double: return Double(text).map { .double($0) }
            case .bool: return bool(text).map { .bool($0) }
            case .stringArray: return list(text) { $0 }.map { .stringArray($0) }
            case .intArray: return list(text) { Int($0) }.map { .intArray($0) }
            case .doubleArray: return list(text) { Double($0) }.map { .doubleArray($0) }
            case .boolArray: return list(text, bool).map { .boolArray($0) }
            case .byteChunkArray:
                return list(text) { Data(base64Encoded: $0) }.map { .byteChunkArray($0.map(\.storedBytes)) }
            }
        }

        private static func bool(_ text: String) -> Bool? {
            switch text.lowercased() {
            case "true", "yes", "on", "1": true
            case "false", "no", "off", "0": false
            default: nil
            }
        }

        /// A JSON array, or elements with commas between them.
        private static func list<Element: Decodable>(_ text: String, _ parse: (String) -> Element?)
            -> [Element]?
        {
            if text.first == "[", text.last == "]" {
                return try? JSONDecoder().decode([Element].self, from: Data(text.utf8))
            }
            let parts: [String] = text.split(separator: ",").map(trimmed)
            let elements: [Element] = parts.compactMap(parse)
            return elements.count == parts.count ? elements : nil
        }

        private static func trimmed(_ text: Substring) -> String {
            var rest: Substring = text.drop(while: \.isWhitespace)
            while rest.last?.isWhitespace == true { rest.removeLast() }
            return String(rest)
        }
    }
#endif

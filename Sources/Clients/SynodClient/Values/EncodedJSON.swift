#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// A value as JSON, for wherever a call takes ``BytesConvertible``: `Put("limits", try EncodedJSON(limits))`.
///
/// Keys are sorted, so equal values have equal bytes. Dates are in ISO 8601, in whole seconds. For another format, pass
/// the `Data` of your own encoder.
public struct EncodedJSON: BytesConvertible, Hashable, Sendable {
    public let storedBytes: [UInt8]

    public init(_ value: some Encodable) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        encoder.dateEncodingStrategy = .iso8601
        storedBytes = Array(try encoder.encode(value))
    }

    /// - Parameter source: names the key or file in an error.
    static func decode<Value: Decodable>(_ bytes: [UInt8], from source: String) throws(ClientError) -> Value {
        let decoder = JSONDecoder()
        decoder.dateDecodingStrategy = .iso8601
        do { return try decoder.decode(Value.self, from: Data(bytes)) } catch {
            throw ClientError(
                .undecodable, "\(source) is not the JSON of \(Value.self): \(reason(of: error))")
        }
    }

    private static func reason(of error: any Error) -> String {
        func path(_ keys: [any CodingKey]) -> String { keys.map(\.stringValue).joined(separator: ".") }
        switch error as? DecodingError {
        case .keyNotFound(let key, let context): return "\(path(context.codingPath + [key])) is missing"
        case .typeMismatch(_, let context), .valueNotFound(_, let context), .dataCorrupted(let context):
            return (context.codingPath.isEmpty ? "" : path(context.codingPath) + ": ")
                + context.debugDescription
        default: return "\(error)"
        }
    }
}

extension Entry {
    /// The value as JSON. Throws ``ClientError/Code/undecodable``.
    public func decode<Value: Decodable>(_ type: Value.Type = Value.self) throws(ClientError) -> Value {
        try EncodedJSON.decode(value, from: "the value of \(name.debugDescription)")
    }
}

extension File {
    /// The contents as JSON. Throws ``ClientError/Code/undecodable``.
    public func decode<Value: Decodable>(_ type: Value.Type = Value.self) throws(ClientError) -> Value {
        try EncodedJSON.decode(contents, from: "the file")
    }
}

import ChubbyDialect
import ChubbyProtocol
import ProtobufWire

extension FuzzTarget {
    /// A request to the Chubby cell, as JSON if it starts with a brace and as protobuf otherwise.
    static let chubbyMessage: FuzzTarget = FuzzTarget(name: "chubby-message") {
        var request = CellRequest()
        (request.path, request.contents, request.generation) = ("/ls/local/a", [1, 2], -1)
        (request.rights, request.creation) = (HandleRights(reads: true, writes: true), .ifAbsent)
        return [request.encoded, Array(request.json.utf8)]
    } parse: { input in
        let request =
            input.first == UInt8(ascii: "{")
            ? try CellRequest(json: String(decoding: input, as: UTF8.self))
            : try CellRequest(decoding: input[...])
        try BrokenInvariant.unless(
            (try? CellRequest(decoding: request.encoded[...])) == request, "protobuf does not round-trip")
        try BrokenInvariant.unless(
            (try? CellRequest(json: request.json)) == request, "JSON does not round-trip")
    }
}

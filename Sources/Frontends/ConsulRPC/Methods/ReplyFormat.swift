import ConsulDialect
import MessagePack
import NIOCore

/// How a response of the HTTP API becomes the reply to a call.
struct ReplyFormat: Sendable {
    enum Placement: Sendable {
        /// The body is the reply.
        case whole
        /// The body is this field of a structure that also has Consul's `QueryMeta`.
        case field(String)
        /// The body's fields are in a structure that also has Consul's `QueryMeta`.
        case merged
        /// The reply does not depend on the body.
        case constant(MessagePackValue)
    }

    let placement: Placement
    /// Changes the whole body first.
    var transform: (@Sendable (JSONValue) -> JSONValue)?
    /// Replaces each element of a list that becomes a field.
    var replaceElement: (@Sendable (JSONValue) -> [JSONValue])?
    /// Selects the errors for which the reply is empty instead.
    var isAbsence: @Sendable (APIResponse) -> Bool = { $0.status == 404 }
    /// Distinguishes the formats that can apply to one shared body.
    var cacheKey: String = ""

    /// Throws if the call has failed. A failed transaction and an unhealthy cluster have an error status, but a JSON body.
    func check(_ response: APIResponse) throws(RPCFailure) {
        guard response.status == 200 || response.isJSON || isAbsence(response) else {
            // The agent adds the prefix to this error itself.
            throw RPCFailure(
                response.errorText.replacing("Permission denied: ACL bootstrap", with: "ACL bootstrap"))
        }
    }

    /// The reply without `suffix`. This is the costly part, and depends only on the body.
    func prefix(for response: APIResponse) throws(RPCFailure) -> [ByteBuffer] {
        if case .constant(let value) = placement { return [value.buffer] }
        let body: [UInt8] = response.isJSON ? response.body : Array("null".utf8)
        var output: [UInt8] = []
        if case .field(let name) = placement, transform == nil, body.first == UInt8(ascii: "[") {
            var (elements, count): ([UInt8], Int) = ([], 0)
            try JSONValue.visitElements(of: body) { (element: JSONValue) in
                for value in replaceElement?(element) ?? [element] {
                    MessagePackValue(value).encode(into: &elements)
                    count += 1
                }
            }
            MessagePackValue.appendMapHeader(count: 1 + Self.metaNames.count, to: &output)
            MessagePackValue.appendString(name, to: &output)
            MessagePackValue.appendArrayHeader(count: count, to: &output)
            return [ByteBuffer(bytes: output), ByteBuffer(bytes: elements)]
        }
        var json = try JSONValue(response: body)
        json = transform?(json) ?? json
        if case .whole = placement { return [MessagePackValue(json).buffer] }
        if case .field(let name) = placement { json = .object([name: json]) }
        let fields: [JSONValue.Member] = json.fields.filter { !Self.metaNames.contains($0.name) }
        MessagePackValue.appendMapHeader(count: fields.count + Self.metaNames.count, to: &output)
        for field in fields {
            MessagePackValue.appendString(field.name, to: &output)
            MessagePackValue(field.value, field: field.name).encode(into: &output)
        }
        return [ByteBuffer(bytes: output)]
    }

    private static let metaNames: [String] = ["Index", "KnownLeader", "LastContact"]

    /// The fields of `QueryMeta`, which differ between the calls that share a body.
    func suffix(for response: APIResponse) -> [ByteBuffer] {
        switch placement {
        case .whole, .constant: return []
        case .field, .merged:
            let values: [MessagePackValue] = [
                .unsigned(response.index ?? 0), .bool(response.knowsLeader),
                .integer(response.lastContact.nanoseconds),
            ]
            var output: [UInt8] = []
            for (name, value) in zip(Self.metaNames, values) {
                MessagePackValue.appendString(name, to: &output)
                value.encode(into: &output)
            }
            return [ByteBuffer(bytes: output)]
        }
    }
}

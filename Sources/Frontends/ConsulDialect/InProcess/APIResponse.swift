import HTTP
import NIOCore

/// The response to an `APIRequest`.
package struct APIResponse: Sendable {
    let answer: ConsulAnswer

    package var status: UInt { answer.status.code }
    package var index: UInt64? { header("X-Consul-Index").flatMap { UInt64($0) } }
    package var knowsLeader: Bool { header("X-Consul-Knownleader") == "true" }
    package var lastContact: TimeAmount {
        .milliseconds(header("X-Consul-Lastcontact").flatMap { Int64($0) } ?? 0)
    }
    package var isJSON: Bool {
        if case .json = answer.body { true } else { answer.type == "application/json" }
    }

    /// The same object for identical blocking queries that share one body.
    package var sharedBody: (any AnyObject & Sendable)? {
        if case .shared(let body) = answer.body { body } else { nil }
    }

    /// This copies the body.
    package var body: [UInt8] {
        switch answer.body {
        case .none: []
        case .json(let value): value.encoded()
        case .text(let text): Array(text.utf8)
        case .raw(let bytes): bytes
        case .pieces(let pieces): pieces.joinedBytes
        case .shared(let body): Array(buffer: body.bytes)
        }
    }

    /// It is 0 for the bodies that are small enough to be encoded on an event loop.
    package var encodedByteCount: Int {
        switch answer.body {
        case .none, .json, .text: 0
        case .raw(let bytes): bytes.count
        case .pieces(let pieces): pieces.byteCount
        case .shared(let body): body.bytes.readableBytes
        }
    }

    /// What a response with an error status says.
    package var errorText: String {
        let text = String(decoding: body, as: UTF8.self)
        return text.isEmpty ? answer.status.reasonPhrase : text
    }

    private func header(_ name: String) -> String? { answer.headers.first { $0.0 == name }?.1 }
}

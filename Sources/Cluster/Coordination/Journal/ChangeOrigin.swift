import Automata

/// The address and the authenticated principal of a client, encoded once for all of its commands.
package struct ClientLabel: Hashable, Sendable {
    package static let maxAddressBytes: Int = 127
    package static let maxPrincipalBytes: Int = 256

    /// The length of the address (1 byte), the address and the principal.
    let bytes: [UInt8]

    /// Longer texts are cut. The principal is empty for a client that has not authenticated.
    package init(address: String, principal: some Collection<UInt8> = EmptyCollection<UInt8>()) {
        let kept: [UInt8] = Array(address.utf8.prefix(Self.maxAddressBytes))
        bytes = [UInt8(kept.count)] + kept + principal.prefix(Self.maxPrincipalBytes)
    }

    private init(bytes: [UInt8]) { self.bytes = bytes }

    package func naming(_ principal: some Collection<UInt8>) -> ClientLabel {
        ClientLabel(bytes: Array(bytes[...Int(bytes[0])]) + principal.prefix(Self.maxPrincipalBytes))
    }

    package var address: String { String(decoding: bytes[1..<1 + Int(bytes[0])], as: UTF8.self) }
    package var principal: String { String(decoding: bytes[(1 + Int(bytes[0]))...], as: UTF8.self) }

    fileprivate init?(decoding encoded: UnsafeRawBufferPointer) {
        guard let length: UInt8 = encoded.first, Int(length) < encoded.count else { return nil }
        bytes = [UInt8](encoded)
    }
}

/// The time at which a change was requested, and its client.
///
/// Its encoded form is the time (8 bytes, big-endian) followed by the `ClientLabel`, if there is one.
package struct ChangeOrigin: Hashable, Sendable {
    static let timeBytes: Int = 8

    /// By the clock of the member that received the request. Without a client, it is the time at which this member
    /// applied the change.
    package let unixMilliseconds: Int64
    /// Nil for a change that the cluster made itself, or that came through a member which records no origins.
    package let client: ClientLabel?

    init(decoding encoded: UnsafeRawBufferPointer) {
        unixMilliseconds = Self.time(of: encoded)
        client = ClientLabel(decoding: UnsafeRawBufferPointer(rebasing: encoded.dropFirst(Self.timeBytes)))
    }

    package static func time(of encoded: UnsafeRawBufferPointer) -> Int64 {
        encoded.count >= timeBytes ? encoded.bigEndian(Int64.self, at: 0) : 0
    }
}

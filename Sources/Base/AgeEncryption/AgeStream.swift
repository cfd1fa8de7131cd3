/// The chunks of a file in the age format. Each is authenticated together with its number and with whether it is the last.
private struct ChunkCipher {
    static let plainBytes: Int = 64 << 10
    static let sealedBytes: Int = plainBytes + Primitives.tagBytes
    static let nonceBytes: Int = 16

    private let key: [UInt8]
    private var number: UInt64 = 0

    init(fileKey: [UInt8], nonce: [UInt8]) {
        key = Primitives.deriveKey(from: fileKey, salt: nonce, label: "payload")
    }

    private mutating func nextNonce(isLast: Bool) -> [UInt8] {
        defer { number += 1 }
        return [0, 0, 0] + withUnsafeBytes(of: number.bigEndian) { [UInt8]($0) } + [isLast ? 1 : 0]
    }

    mutating func seal(_ chunk: ArraySlice<UInt8>, isLast: Bool) -> [UInt8] {
        Primitives.seal(chunk, key: key, nonce: nextNonce(isLast: isLast))
    }

    mutating func open(_ chunk: ArraySlice<UInt8>, isLast: Bool) throws(AgeFailure) -> [UInt8] {
        guard let plain: [UInt8] = Primitives.open(chunk, key: key, nonce: nextNonce(isLast: isLast)) else {
            throw .damaged
        }
        return plain
    }
}

/// Encrypts a stream that arrives in pieces of any size.
package struct AgeEncryptor {
    private var cipher: ChunkCipher
    private var header: [UInt8]
    /// Only the end of the input shows which chunk is the last, so a full one waits here.
    private var pending: [UInt8] = []

    package init(for keys: AgeKeys) {
        let (fileKey, nonce): ([UInt8], [UInt8]) = (
            Primitives.random(16), Primitives.random(ChunkCipher.nonceBytes)
        )
        header = AgeHeader.encode(fileKey: fileKey, for: keys.recipients) + nonce
        cipher = ChunkCipher(fileKey: fileKey, nonce: nonce)
    }

    /// Returns the next bytes of the file.
    package mutating func encrypt(_ bytes: [UInt8]) -> [UInt8] {
        var output: [UInt8] = exchange(&header, with: [])
        pending += bytes
        var rest: ArraySlice<UInt8> = pending[...]
        while rest.count > ChunkCipher.plainBytes {
            output += cipher.seal(rest.prefix(ChunkCipher.plainBytes), isLast: false)
            rest = rest.dropFirst(ChunkCipher.plainBytes)
        }
        if rest.count < pending.count { pending = Array(rest) }
        return output
    }

    /// Returns the last bytes of the file.
    package mutating func finish() -> [UInt8] {
        exchange(&header, with: []) + cipher.seal(pending[...], isLast: true)
    }
}

/// Decrypts a stream that arrives in pieces of any size. A stream that is not in the age format passes unchanged.
package struct AgeDecryptor {
    private enum State {
        case start, plain
        case encrypted(ChunkCipher)
    }

    private let keys: AgeKeys?
    private var state: State = .start
    private var pending: [UInt8] = []

    package init(with keys: AgeKeys?) { self.keys = keys }

    package static func isEncrypted(_ beginning: [UInt8]) -> Bool {
        beginning.starts(with: AgeHeader.firstLine)
    }

    /// Returns the next bytes of the contents, all of them authenticated.
    package mutating func decrypt(_ bytes: [UInt8]) throws(AgeFailure) -> [UInt8] {
        if case .plain = state { return bytes }
        pending += bytes
        if case .start = state { try readHeader() }
        guard case .encrypted(var cipher) = state else {
            if case .plain = state { return exchange(&pending, with: []) }
            return []
        }
        var (output, rest): ([UInt8], ArraySlice<UInt8>) = ([], pending[...])
        while rest.count > ChunkCipher.sealedBytes {
            output += try cipher.open(rest.prefix(ChunkCipher.sealedBytes), isLast: false)
            rest = rest.dropFirst(ChunkCipher.sealedBytes)
        }
        if rest.count < pending.count { pending = Array(rest) }
        state = .encrypted(cipher)
        return output
    }

    /// Returns the last bytes of the contents. Only this shows that the file was not truncated.
    package mutating func finish() throws(AgeFailure) -> [UInt8] {
        let rest: [UInt8] = exchange(&pending, with: [])
        guard case .encrypted(var cipher) = exchange(&state, with: .plain) else {
            guard !Self.isEncrypted(rest) else { throw .damaged }
            return rest
        }
        return try cipher.open(rest[...], isLast: true)
    }

    private mutating func readHeader() throws(AgeFailure) {
        guard pending.count >= AgeHeader.firstLine.count else { return }
        guard Self.isEncrypted(pending) else {
            state = .plain
            return
        }
        guard let length: Int = AgeHeader.length(in: pending),
            pending.count >= length + ChunkCipher.nonceBytes
        else {
            guard pending.count <= 2 * AgeHeader.maxBytes else { throw .damaged }
            return
        }
        guard let keys else { throw .noMatchingKey }
        let fileKey: [UInt8] = try AgeHeader.fileKey(in: Array(pending[..<length]), for: keys)
        state = .encrypted(
            ChunkCipher(fileKey: fileKey, nonce: Array(pending[length..<length + ChunkCipher.nonceBytes])))
        pending.removeFirst(length + ChunkCipher.nonceBytes)
    }
}

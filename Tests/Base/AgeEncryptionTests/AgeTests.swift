import Testing

@testable import AgeEncryption

/// `Tests/System/test_encrypted_backups.py` exchanges files with the age program.
@Suite("The age format") struct AgeTests {
    // These keys protect nothing.
    private static let secret = "AGE-SECRET-KEY-1WRJSFRXVPY2A4D8FLEFT435KT2SGQ42KWF80YEUVCS2KTH70HUPSUXTFXS"
    private static let publicKey = "age1rckt5x2r4g9tglzyn9vmuqhzvlpu6ucwawj4j9rc2q0gajpmrp4sm8j5cq"
    private static let otherSecret =
        "AGE-SECRET-KEY-1DTN7CARZ3V4LESMMYKQHCAYLRL07P2R3EJDXR00PA7CEXAX2S4WQKNGFWL"

    private func encrypt(_ plain: [UInt8], with text: String, pieceBytes: Int = 50_000) throws -> [UInt8] {
        var (encryptor, file) = (AgeEncryptor(for: try AgeKeys(text: text)), [UInt8]())
        for start in stride(from: 0, to: plain.count, by: pieceBytes) {
            file += encryptor.encrypt(Array(plain[start...].prefix(pieceBytes)))
        }
        return file + encryptor.finish()
    }

    private func decrypt(_ file: [UInt8], with text: String?, pieceBytes: Int = 7_001) throws -> [UInt8] {
        var (decryptor, plain) = (AgeDecryptor(with: try text.map(AgeKeys.init)), [UInt8]())
        for start in stride(from: 0, to: file.count, by: pieceBytes) {
            plain += try decryptor.decrypt(Array(file[start...].prefix(pieceBytes)))
        }
        return plain + (try decryptor.finish())
    }

    @Test("contents of any size come back", arguments: [0, 1, 65_535, 65_536, 65_537, 131_072, 200_000])
    func roundTrip(size: Int) throws {
        let plain = (0..<size).map { UInt8(truncatingIfNeeded: $0) }
        #expect(try decrypt(try encrypt(plain, with: Self.secret), with: Self.secret) == plain)
    }

    @Test("a public key encrypts, and any secret key of a file decrypts")
    func keys() throws {
        let file = try encrypt([1, 2, 3], with: Self.publicKey)
        let rotated = "# new\r\n \(Self.otherSecret)\r\n\r\n\(Self.secret) # old"
        #expect(try decrypt(file, with: rotated, pieceBytes: 1) == [1, 2, 3])
        for text in [nil, Self.otherSecret, Self.publicKey] {
            #expect(throws: AgeFailure.noMatchingKey) { try decrypt(file, with: text) }
        }
        #expect(try decrypt([1, 2, 3], with: Self.secret) == [1, 2, 3])
    }

    @Test("every change and every truncation behind the first line is found")
    func damage() throws {
        let file = try encrypt([1, 2, 3], with: Self.secret)
        for place in AgeHeader.firstLine.count..<file.count {
            var changed = file
            changed[place] ^= 1
            for bytes in [changed, Array(file[..<place])] {
                #expect(throws: AgeFailure.self, "at \(place)") { try decrypt(bytes, with: Self.secret) }
            }
        }
        let long = try encrypt([UInt8](repeating: 0, count: 65_537), with: Self.secret)
        #expect(throws: AgeFailure.damaged) { try decrypt(long.dropLast(17), with: Self.secret) }
    }

    @Test("a mistyped key is refused without being quoted")
    func mistypedKey() {
        for text in [
            "", "# nothing", String(Self.secret.dropLast()), String(Self.secret.dropLast(6)) + "QQQQQQ",
        ] {
            let error = #expect(throws: AgeKeys.Invalid.self) { try AgeKeys(text: text) }
            #expect(error?.description.contains(Self.secret.suffix(30).prefix(10)) == false)
        }
    }
}

import CCrypt
import Endpoints
import Glibc

/// Hashes of passwords by bcrypt, in the form in which etcd keeps them, by the system's libcrypt. Each takes as long as it is
/// meant to, at the usual cost some 50 ms: no event loop is to wait for it.
///
/// A hash that etcd has made must stay valid, and no Swift package for bcrypt is well kept.
enum PasswordHash {
    /// Costs that bcrypt knows; each is twice the one before.
    static let costs = 4...31

    /// Nil where the password cannot be hashed: it has a zero byte.
    static func make(_ password: String, cost: Int) -> [UInt8]? {
        var salt = [CChar](repeating: 0, count: Int(CRYPT_GENSALT_OUTPUT_SIZE))
        let random = (0..<16).map { _ in CChar(truncatingIfNeeded: UInt8.random(in: 0 ... .max)) }
        guard
            crypt_gensalt_rn("$2a$", UInt(cost), random, Int32(random.count), &salt, Int32(salt.count)) != nil
        else { return nil }
        return hash(password, salt)
    }

    /// Whether the hash is the password's.
    static func matches(_ hash: [UInt8], _ password: String) -> Bool {
        Self.hash(password, hash.map { CChar(bitPattern: $0) } + [0]).map { MessageCode.areEqual($0, hash) }
            ?? false
    }

    private static func hash(_ password: String, _ setting: [CChar]) -> [UInt8]? {
        guard !password.utf8.contains(0) else { return nil }
        // Room for its work, which is too much for a stack.
        let room = 32_768
        let memory = UnsafeMutableRawPointer.allocate(byteCount: room, alignment: 16)
        defer { memory.deallocate() }
        memset(memory, 0, room)
        guard
            let hash = crypt_rn(password, setting, memory, Int32(room)).map({
                Array(String(cString: $0).utf8)
            }),
            hash.first == UInt8(ascii: "$")
        else { return nil }
        return hash
    }
}

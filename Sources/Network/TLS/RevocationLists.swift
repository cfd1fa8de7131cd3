import CCrypto
import Synchronization

/// The certificate revocation lists (CRLs) of this process.
///
/// They belong to no listener: every TLS connection checks the other side's certificate against all of them, so that a
/// new listener cannot forget to. An entry names its issuer, so a list never matches a certificate of another CA.
package enum RevocationLists {
    private static let files: Mutex<[RevocationFile]> = Mutex([])

    /// Loads the files, which are read again whenever they change. Call it before the first listener opens.
    ///
    /// - Parameter notice: is told of a changed file that cannot be used. Its previous lists stay in effect.
    package static func use(_ paths: [String], notice: @escaping @Sendable (String) -> Void)
        throws(TLSFailure)
    {
        var loaded: [RevocationFile] = []
        for path in paths { loaded.append(try RevocationFile(path, notice: notice)) }
        files.withLock { [loaded] in $0 = loaded }
    }

    static var areInUse: Bool { files.withLock { !$0.isEmpty } }

    /// - Parameter certificate: an `X509`.
    static func contain(_ certificate: OpaquePointer) -> Bool {
        files.withLock { $0.contains { $0.contains(certificate) } }
    }
}

/// One list in DER, or any number in PEM (RFC 5280, section 5). The lock of `RevocationLists` guards it.
private final class RevocationFile: @unchecked Sendable {
    private let path: String
    private let notice: @Sendable (String) -> Void
    private var stamp: FileStamp?
    private var lists: [OpaquePointer] = []

    init(_ path: String, notice: @escaping @Sendable (String) -> Void) throws(TLSFailure) {
        (self.path, self.notice) = (path, notice)
        try load(FileStamp(path))
    }

    deinit { for list in lists { X509_CRL_free(list) } }

    func contains(_ certificate: OpaquePointer) -> Bool {
        if case let current = FileStamp(path), current != stamp {
            do { try load(current) } catch { notice("\(error); the previous list stays in effect") }
        }
        return lists.contains { X509_CRL_get0_by_cert($0, nil, certificate) != 0 }
    }

    private func load(_ current: FileStamp?) throws(TLSFailure) {
        stamp = current?.isFresh == true ? nil : current
        guard let parsed: [OpaquePointer] = Self.parse(try StoreContent.bytes(of: path)) else {
            throw TLSFailure(
                description: "\(path) contains no certificate revocation list (CRL), or a damaged one")
        }
        for list in lists { X509_CRL_free(list) }
        lists = parsed
    }

    private static func parse(_ bytes: [UInt8]) -> [OpaquePointer]? {
        defer { ERR_clear_error() }
        return bytes.withUnsafeBufferPointer { (buffer: UnsafeBufferPointer<UInt8>) -> [OpaquePointer]? in
            guard let source = BIO_new_mem_buf(buffer.baseAddress, Int32(clamping: buffer.count)) else {
                return nil
            }
            defer { BIO_free(source) }
            var lists: [OpaquePointer] = []
            while let list = PEM_read_bio_X509_CRL(source, nil, nil, nil) { lists.append(list) }
            var start: UnsafePointer<UInt8>? = buffer.baseAddress
            if lists.isEmpty { return d2i_X509_CRL(nil, &start, buffer.count).map { [$0] } }
            // A damaged list ends the loop early, and would hide the ones after it.
            if lists.count == bytes.ranges(of: Array("-----BEGIN X509 CRL".utf8)).count { return lists }
            for list in lists { X509_CRL_free(list) }
            return nil
        }
    }
}

import CKerberos
import Glibc

/// MIT's Kerberos library. Its calls read files, so they must not run on an event loop.
///
/// The symbols never change, and each call has a library context of its own.
final class KerberosLibrary: @unchecked Sendable {
    static let shared: Result<KerberosLibrary, any Error> = Result { try KerberosLibrary() }

    let symbols: synod_kerberos_symbols
    /// The replay cache is in memory, as Java's is, so that logins do not depend on a writable /var/tmp.
    let replayCache: String

    private init() throws {
        var loaded = synod_kerberos_symbols()
        if let message: UnsafePointer<CChar> = synod_kerberos_load(&loaded) {
            throw SASLFailure(
                "Kerberos needs MIT's GSSAPI library; install libgssapi-krb5-2 or krb5-libs (\(String(cString: message)))"
            )
        }
        symbols = loaded
        let path: String = "/proc/self/fd/\(synod_kerberos_create_replay_file())"
        replayCache = access(path, W_OK) == 0 ? "file2:\(path)" : "dfl:"
    }

    /// Nil if krb5.conf names none.
    func defaultRealm() throws -> String? {
        try withContext { (context: krb5_context?) in
            var realm: UnsafeMutablePointer<CChar>?
            guard symbols.krb5_get_default_realm(context, &realm) == 0, let realm else { return nil }
            defer { symbols.krb5_free_default_realm(context, realm) }
            return String(cString: realm)
        }
    }

    /// Sorted, and each only once.
    func principals(inKeytab path: String) throws -> [String] {
        try withContext { (context: krb5_context?) in
            let problem: String = "cannot read the keytab \(path)"
            var keytab: krb5_keytab?
            try check(symbols.krb5_kt_resolve(context, "FILE:" + path, &keytab), problem, context)
            defer { _ = symbols.krb5_kt_close(context, keytab) }
            var cursor: krb5_kt_cursor?
            try check(symbols.krb5_kt_start_seq_get(context, keytab, &cursor), problem, context)
            defer { _ = symbols.krb5_kt_end_seq_get(context, keytab, &cursor) }
            var entry = krb5_keytab_entry()
            var names: Set<String> = []
            while symbols.krb5_kt_next_entry(context, keytab, &entry, &cursor) == 0 {
                defer { _ = symbols.krb5_free_keytab_entry_contents(context, &entry) }
                var name: UnsafeMutablePointer<CChar>?
                try check(symbols.krb5_unparse_name(context, entry.principal, &name), problem, context)
                if let name { names.insert(String(cString: name)) }
                symbols.krb5_free_unparsed_name(context, name)
            }
            return names.sorted()
        }
    }

    func destroyTicketCache(_ name: String) throws {
        try withContext { (context: krb5_context?) in
            var cache: krb5_ccache?
            try check(symbols.krb5_cc_resolve(context, name, &cache), "cannot open \(name)", context)
            try check(symbols.krb5_cc_destroy(context, cache), "cannot empty \(name)", context)
        }
    }

    private func withContext<Value>(_ body: (krb5_context?) throws -> Value) throws -> Value {
        var context: krb5_context?
        try check(symbols.krb5_init_context(&context), "cannot read krb5.conf", nil)
        defer { symbols.krb5_free_context(context) }
        return try body(context)
    }

    private func check(_ code: krb5_error_code, _ problem: String, _ context: krb5_context?) throws {
        guard code != 0 else { return }
        let message: UnsafePointer<CChar>? = symbols.krb5_get_error_message(context, code)
        defer { symbols.krb5_free_error_message(context, message) }
        throw SASLFailure("\(problem): \(message.map { String(cString: $0) } ?? "error \(code)")")
    }
}

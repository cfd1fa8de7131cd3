import CKerberos
import Glibc
import NIOPosix

/// One GSSAPI security context with the Kerberos mechanism (RFC 2744). Calls block, and throw `SASLFailure`.
final class SecurityContext {
    private let login: KerberosLogin
    private var handle: gss_ctx_id_t?

    private var gss: synod_kerberos_symbols { login.library.symbols }

    init(_ login: KerberosLogin) { self.login = login }

    /// The last reference may end on an event loop.
    deinit {
        guard let handle else { return }
        SASLMechanism.clientThreads.submit { [library = login.library, address = Int(bitPattern: handle)] _ in
            var (minor, handle): (OM_uint32, gss_ctx_id_t?) = (0, OpaquePointer(bitPattern: address))
            _ = library.symbols.gss_delete_sec_context(&minor, &handle, nil)
        }
    }

    /// Verifies a client's ticket without the KDC. The reply is empty unless the client wants mutual authentication.
    func accept(_ token: [UInt8]) throws -> (client: String, reply: [UInt8]) {
        let store: [String: String] = ["keytab": "FILE:" + login.keytab, "rcache": login.library.replayCache]
        return try withCredential(GSS_C_ACCEPT, from: store) { (credential: gss_cred_id_t?) in
            var (client, flags): (gss_name_t?, OM_uint32) = (nil, 0)
            defer { release(&client) }
            let reply: Output = try call(token) {
                gss.gss_accept_sec_context(
                    $0, &handle, credential, $1, nil, &client, nil, $2, &flags, nil, nil)
            }
            guard reply.isComplete else { throw SASLFailure("the token is not a Kerberos ticket") }
            let name = String(
                decoding: try call { gss.gss_display_name($0, client, $2, nil) }.bytes, as: UTF8.self)
            guard flags & OM_uint32(GSS_C_ANON_FLAG) == 0, !name.hasPrefix("WELLKNOWN/ANONYMOUS@") else {
                throw SASLFailure("anonymous tickets are not accepted")
            }
            return (name, reply.bytes)
        }
    }

    /// Takes one step of mutual authentication. The library caches tickets, and gets new ones with the keytab.
    func initiate(to service: String, _ token: [UInt8]) throws -> Output {
        var target: gss_name_t? = try name(service)
        defer { release(&target) }
        let store: [String: String] = ["client_keytab": "FILE:" + login.keytab, "ccache": login.ticketCache]
        return try withCredential(GSS_C_INITIATE, from: store) { (credential: gss_cred_id_t?) in
            let flags = OM_uint32(GSS_C_MUTUAL_FLAG | GSS_C_SEQUENCE_FLAG | GSS_C_INTEG_FLAG)
            return try call(token) {
                gss.gss_init_sec_context(
                    $0, credential, &handle, target, gss.gss_mech_krb5.pointee, flags, 0, nil, $1, nil, $2,
                    nil, nil)
            }
        }
    }

    func wrap(_ message: [UInt8]) throws -> [UInt8] {
        try call(message) { gss.gss_wrap($0, handle, 0, 0, $1, nil, $2) }.bytes
    }

    func unwrap(_ token: [UInt8]) throws -> [UInt8] {
        try call(token) { gss.gss_unwrap($0, handle, $1, $2, nil, nil) }.bytes
    }

    // MARK: The C interface

    typealias Output = (bytes: [UInt8], isComplete: Bool)

    private func withCredential<Value>(
        _ usage: gss_cred_usage_t, from store: [String: String], _ body: (gss_cred_id_t?) throws -> Value
    ) throws -> Value {
        var own: gss_name_t? = try login.principal.flatMap(name)
        var elements: [gss_key_value_element_desc] = store.map {
            .init(key: strdup($0.key), value: strdup($0.value))
        }
        var (minor, credential): (OM_uint32, gss_cred_id_t?) = (0, nil)
        defer {
            for text in elements.flatMap({ [$0.key, $0.value] }) {
                free(UnsafeMutablePointer(mutating: text))
            }
            _ = gss.gss_release_cred(&minor, &credential)
            release(&own)
        }
        try elements.withUnsafeMutableBufferPointer { buffer in
            var set = gss_key_value_set_desc(count: OM_uint32(buffer.count), elements: buffer.baseAddress)
            _ = try call { minor, _, _ in
                gss.gss_acquire_cred_from(
                    minor, own, .max, gss.gss_mech_set_krb5.pointee, usage, &set, &credential, nil, nil)
            }
        }
        return try body(credential)
    }

    private func name(_ principal: String) throws -> gss_name_t? {
        var name: gss_name_t?
        _ = try call(Array(principal.utf8)) { minor, input, _ in
            gss.gss_import_name(minor, input, gss.GSS_KRB5_NT_PRINCIPAL_NAME.pointee, &name)
        }
        return name
    }

    private func release(_ name: inout gss_name_t?) {
        var minor: OM_uint32 = 0
        _ = gss.gss_release_name(&minor, &name)
    }

    private func call(
        _ bytes: [UInt8] = [],
        _ function: (_ minor: UnsafeMutablePointer<OM_uint32>, _ input: gss_buffer_t, _ output: gss_buffer_t)
            -> OM_uint32
    ) throws -> Output {
        var (bytes, minor): ([UInt8], OM_uint32) = (bytes, 0)
        var output = gss_buffer_desc()
        let major: OM_uint32 = bytes.withUnsafeMutableBytes {
            var input = gss_buffer_desc(length: $0.count, value: $0.baseAddress)
            return function(&minor, &input, &output)
        }
        let result: [UInt8] = take(&output)
        // 1 is GSS_S_CONTINUE_NEEDED.
        guard major > 1 else { return (result, major == 0) }
        // The library also gives the mechanism's code 0 a number of its own.
        let detail: String = minor == 0 ? "" : text(of: minor, GSS_C_MECH_CODE)
        guard ["", "Success"].contains(detail) else { throw SASLFailure(detail) }
        // It reports a damaged token as GSS_S_FAILURE, whose text says nothing.
        let isMalformed: Bool = major == 13 << 16 && !bytes.isEmpty
        throw SASLFailure(isMalformed ? "the Kerberos token is malformed" : text(of: major, GSS_C_GSS_CODE))
    }

    private func text(of status: OM_uint32, _ kind: Int32) -> String {
        var (minor, position): (OM_uint32, OM_uint32) = (0, 0)
        var output = gss_buffer_desc()
        _ = gss.gss_display_status(&minor, status, kind, nil, &position, &output)
        return String(decoding: take(&output), as: UTF8.self)
    }

    private func take(_ buffer: inout gss_buffer_desc) -> [UInt8] {
        var minor: OM_uint32 = 0
        defer { _ = gss.gss_release_buffer(&minor, &buffer) }
        return Array(UnsafeRawBufferPointer(start: buffer.value, count: buffer.length))
    }
}

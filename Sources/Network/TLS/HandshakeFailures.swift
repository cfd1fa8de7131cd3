import NIOCore
import NIOSSL
import Synchronization

/// Tells of clients that cannot be encrypted: an operator wants to know why, and not once for each try.
final class HandshakeFailures: Sendable {
    private static let pause = TimeAmount.seconds(1)

    private struct State {
        var next = NIODeadline.distantPast
        var passedOver = 0
    }

    private let state = Mutex(State())
    private let notice: @Sendable (String) -> Void

    init(_ notice: @escaping @Sendable (String) -> Void) { self.notice = notice }

    /// Why a handshake has failed, with what the other side's certificate tells of it.
    ///
    /// - Parameter host: for which that was to be, where this process has dialled.
    static func reason(of error: any Error, in encryption: NIOSSLHandler, wanting host: String? = nil)
        -> String
    {
        let words = reason(of: error)
        if words.contains("wrong version number") { return "the other side does not use TLS (\(words))" }
        guard let bytes = try? encryption.peerCertificate?.toDERBytes(),
            let certificate = RefusedCertificate(bytes)
        else { return words }
        if let host, error as? NIOSSLExtraError == .failedToValidateHostname {
            return "its certificate is for \(certificate.names), not for \(host)"
        }
        guard words.contains("certificate verify failed") else { return words }
        if certificate.names == "DNS:\(SharedKeyIdentity.name)" {
            return
                "\(words): the other side has a gossip key that this side lacks; check encrypt on both agents"
        }
        return "\(words): \(certificate.fault(for: host == nil ? .client : .server))"
    }

    /// Of `error:100000c0:SSL routines:OPENSSL_internal:PEER_DID_NOT_RETURN_A_CERTIFICATE at FILE:LINE` what people want to
    /// know.
    private static func reason(of error: any Error) -> String {
        let inner: any Error
        if case NIOSSLError.handshakeFailed(let cause) = error { inner = cause } else { inner = error }
        guard case BoringSSLError.sslError(let causes) = inner else { return "\(inner)" }
        let reasons = causes.map { cause in
            let head = cause.description.split(separator: " at ").first ?? ""
            return (head.split(separator: ":").last ?? "").lowercased().replacing("_", with: " ")
        }
        return reasons.joined(separator: ", ")
    }

    func note(_ client: SocketAddress?, _ reason: String) {
        let now = NIODeadline.now()
        let passedOver = state.withLock { state -> Int? in
            guard now >= state.next else {
                state.passedOver += 1
                return nil
            }
            defer { state = State(next: now + Self.pause) }
            return state.passedOver
        }
        guard let passedOver else { return }
        let others = passedOver == 0 ? "" : " (\(passedOver) earlier failures not logged)"
        notice("TLS handshake with \(client?.ipAddress ?? "a client") failed\(others): \(reason)")
    }
}

import NIOCore

/// How a host encrypts what it says to others. `HostingTLS` has `.mutual(certificate:key:authority:)`; who does not import it builds no
/// library for it.
public struct HostEncryption: Sendable {
    let open: @Sendable (_ notice: @escaping @Sendable (String) -> Void) throws -> any LinkEncryption

    /// - Parameter open: called once for each host, on its event loop. What is amiss later on it tells by `notice`.
    package init(
        _ open:
            @escaping @Sendable (_ notice: @escaping @Sendable (String) -> Void) throws -> any LinkEncryption
    ) { self.open = open }

    /// Throws what a host would throw for these files.
    package func check() throws { _ = try open { _ in } }
}

/// Encrypts the connections of one host. Lives on its event loop.
package protocol LinkEncryption: AnyObject {
    /// Before the handlers that the channel has already.
    func encryptDialled(_ channel: any Channel) throws
    func encryptAccepted(_ channel: any Channel, after handler: any ChannelHandler) throws
    /// Why two processes cannot encrypt; nil for what is no matter of encryption, or where the other has only gone.
    func refusal(in error: any Error, of channel: any Channel) -> String?
    /// Whether it says only that the other has gone without a word, as who has crashed does.
    func isFarewell(_ error: any Error) -> Bool
}

import NIOSSL

extension TLSSettings {
    /// Reads the certificates in `authorities`, and returns them in DER. There are none if the files cannot be read.
    package var authorityCertificates: [[UInt8]] {
        authorities.flatMap { try? StoreContent.authorities(in: $0).map { try $0.toDERBytes() } } ?? []
    }
}

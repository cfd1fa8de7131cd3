/// What an operator may say instead of the handshake: four letters, which as the length of a frame would be more than
/// any server takes. The answer is text, and then the connection closes.
enum FourLetterWord: String, CaseIterable {
    case conf, cons, crst, dirs, dump, envi, gtmk, hash, isro, mntr, ruok, srst, srvr, stat, stmk, wchc, wchp,
        wchs

    /// Nil if the first four bytes of a connection, the most significant first, are the length of a frame.
    init?(firstBytes: UInt32) {
        let letters = withUnsafeBytes(of: firstBytes.bigEndian) { String(decoding: $0, as: UTF8.self) }
        self.init(rawValue: letters)
    }
}

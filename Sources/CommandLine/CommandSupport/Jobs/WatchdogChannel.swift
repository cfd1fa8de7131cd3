import Glibc

/// One end of the socket pair between a lock command and its watchdog. It carries lines of text as whole messages.
struct WatchdogChannel {
    /// The kernel's limit on one argument of a program (MAX_ARG_STRLEN).
    private static let maxArgumentBytes: Int = 128 << 10

    let descriptor: Int32
    /// Whether `receive` has found that the other end is closed.
    private(set) var isClosed: Bool = false
    private var buffer = [UInt8](repeating: 0, count: maxArgumentBytes + 1)

    /// Programs that this process starts do not inherit the descriptor.
    init(descriptor: Int32) {
        self.descriptor = descriptor
        _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
    }

    /// Returns whether the message was sent. Without `waits`, it is dropped if the other process has stopped reading.
    @discardableResult func send(_ text: String, waits: Bool = false) -> Bool {
        // The line feed tells an empty text from the end of the stream.
        let bytes: [UInt8] = Array(text.utf8) + [UInt8(ascii: "\n")]
        return Glibc.send(descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL | (waits ? 0 : MSG_DONTWAIT)))
            > 0
    }

    /// Returns nil if there is no message.
    mutating func receive(waits: Bool = false) -> String? {
        let capacity: Int = buffer.count
        while true {
            let count: Int = recv(descriptor, &buffer, capacity, waits ? 0 : Int32(MSG_DONTWAIT))
            if count > 0 { return String(decoding: buffer[..<(count - 1)], as: UTF8.self) }
            // A process that exits with unread messages causes one ECONNRESET, ahead of the messages that it has sent.
            if count < 0, errno == EINTR || errno == ECONNRESET { continue }
            isClosed = count == 0 || errno != EAGAIN
            return nil
        }
    }
}

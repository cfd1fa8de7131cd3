import FileAccess
import Glibc

/// A program that is started, is told lines on its standard input, and answers with lines on its standard
/// output.
final class LineDialogue {
    struct Fault: Error, CustomStringConvertible {
        let description: String
    }

    /// Of an answer. A program that writes on and on is not listened to until memory is full.
    private static let longestLineBytes = 64 << 20

    private let child: pid_t
    /// A socket and no pipe, since only that can be written without a signal when the other side has ended.
    private let socket: Int32
    private let patience: Duration
    private var unread: [UInt8] = []

    /// `command` is for the shell; `patience` is how long a line may take.
    init(_ command: String, patience: Duration) throws(Fault) {
        var ends: [Int32] = [0, 0]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
            throw Fault(description: "cannot be started: \(String(cString: strerror(errno)))")
        }
        defer { close(ends[1]) }
        var request = SpawnRequest(["sh", "-c", command], executable: "/bin/sh")
        request.fileActions = [.duplicate(ends[1], as: STDIN_FILENO), .duplicate(ends[1], as: STDOUT_FILENO)]
        do { child = try request.start() } catch {
            close(ends[0])
            throw Fault(description: "cannot be started: \(error.reason)")
        }
        self.patience = patience
        socket = ends[0]
    }

    /// The end of its input tells the program to end. One that does not within a second is killed.
    deinit {
        shutdown(socket, Int32(SHUT_WR))
        _ = isReady(for: POLLIN, before: .now + .seconds(1))
        close(socket)
        kill(child, SIGKILL)
        waitpid(child, nil, 0)
    }

    func tell(_ line: String) throws(Fault) {
        let deadline = ContinuousClock.now + patience
        var rest = Array((line + "\n").utf8)[...]
        while !rest.isEmpty {
            guard isReady(for: POLLOUT, before: deadline) else {
                throw Fault(description: "does not read its input")
            }
            let count = rest.withUnsafeBytes {
                send(socket, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL | MSG_DONTWAIT))
            }
            guard count >= 0 || errno == EINTR || errno == EAGAIN else { throw Self.ended }
            rest = rest.dropFirst(max(0, count))
        }
    }

    /// The next line, without its end.
    func hear() throws(Fault) -> String {
        let deadline = ContinuousClock.now + patience
        var piece = [UInt8](repeating: 0, count: 4096)
        var searched = 0
        while true {
            if let end = unread[searched...].firstIndex(of: 0x0A) {
                defer { unread.removeSubrange(...end) }
                return String(decoding: unread[..<end], as: UTF8.self)
            }
            searched = unread.count
            guard searched < Self.longestLineBytes else {
                throw Fault(description: "writes a line without an end")
            }
            guard isReady(for: POLLIN, before: deadline) else {
                throw Fault(
                    description: "has not answered in time: does it flush its output after each line?")
            }
            let count = read(socket, &piece, piece.count)
            guard count > 0 || count < 0 && errno == EINTR else { throw Self.ended }
            unread += piece.prefix(max(0, count))
        }
    }

    private static var ended: Fault { Fault(description: "has ended without an answer") }

    private func isReady(for event: Int32, before deadline: ContinuousClock.Instant) -> Bool {
        var wanted = pollfd(fd: socket, events: Int16(event), revents: 0)
        while true {
            let milliseconds = max(0, (deadline - .now) / .milliseconds(1))
            let count = poll(&wanted, 1, Int32(milliseconds.rounded(.up)))
            if count >= 0 || errno != EINTR { return count > 0 }
        }
    }
}

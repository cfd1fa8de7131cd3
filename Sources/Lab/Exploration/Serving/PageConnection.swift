import Glibc
import TextForms

/// One request over HTTP/1.1 and its answer, after which the connection is closed.
struct PageConnection: Sendable {
    /// The address of a run holds all of its steps.
    static let longestHead = 80 << 10
    /// For each read and each write.
    private static let patienceSeconds = 20

    private let socket: Int32

    init(_ socket: Int32) {
        self.socket = socket
        var patience = timeval(tv_sec: Self.patienceSeconds, tv_usec: 0)
        for option in [SO_RCVTIMEO, SO_SNDTIMEO] {
            setsockopt(socket, SOL_SOCKET, option, &patience, socklen_t(MemoryLayout<timeval>.size))
        }
    }

    func serve(under policy: BrowserPolicy, _ pages: (PageRequest) -> PageAnswer) {
        defer { close(socket) }
        guard let head = readHead() else { return }
        let line = String(decoding: head.prefix { $0 != 10 && $0 != 13 }, as: UTF8.self)
        let words = line.split(separator: " ")
        if head.count > Self.longestHead {
            send(PageAnswer(plain: "The request is too long.", status: 431))
        } else if words.count != 3 || !words[2].hasPrefix("HTTP/1.") {
            send(PageAnswer(plain: "That is no request of HTTP/1.", status: 400))
        } else if !["GET", "HEAD"].contains(words[0]) || !words[1].hasPrefix("/") {
            send(PageAnswer(plain: "Only GET of an address of the lab is answered.", status: 405))
        } else if let refusal = policy.refusal(
            of: Self.headers(in: head), checksHost: isToLoopback, isForPage: true)
        {
            send(PageAnswer(plain: "The request is refused: \(refusal.reason).", status: refusal.status))
        } else {
            return send(pages(PageRequest(target: words[1]) { isGone }), withBody: words[0] == "GET")
        }
        drain()
    }

    func refuse(_ answer: PageAnswer) {
        send(answer)
        close(socket)
    }

    /// Up to the empty line, or more than `longestHead` bytes. Nil where the other side goes or falls silent
    /// before.
    private func readHead() -> [UInt8]? {
        var (head, buffer) = ([UInt8](), [UInt8](repeating: 0, count: 4096))
        var breaks = 0
        while head.count <= Self.longestHead {
            let count = recv(socket, &buffer, buffer.count, 0)
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { return nil }
            for byte in buffer[..<count] where byte != 13 {
                head.append(byte)
                breaks = byte == 10 ? breaks + 1 : 0
                if breaks == 2 { return head }
            }
        }
        return head
    }

    private static func headers(in head: [UInt8]) -> BrowserPolicy.Headers {
        var headers = BrowserPolicy.Headers()
        for line: Substring in String(decoding: head, as: UTF8.self).split(separator: "\n").dropFirst() {
            let parts: [Substring] = line.split(separator: ":", maxSplits: 1)
            if parts.count == 2 {
                headers.add(name: String(parts[0]), value: parts[1].filter { !$0.isWhitespace })
            }
        }
        return headers
    }

    private var isToLoopback: Bool {
        var (address, length) = (sockaddr_storage(), socklen_t(MemoryLayout<sockaddr_storage>.size))
        var text = [CChar](repeating: 0, count: 64)
        withUnsafeMutableBytes(of: &address) { (bytes: UnsafeMutableRawBufferPointer) in
            let pointer: UnsafeMutablePointer<sockaddr>? = bytes.baseAddress?.assumingMemoryBound(
                to: sockaddr.self)
            guard getsockname(socket, pointer, &length) == 0 else { return }
            getnameinfo(pointer, length, &text, socklen_t(text.count), nil, 0, NI_NUMERICHOST)
        }
        return BrowserPolicy.isLoopback(
            String(decoding: text.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self))
    }

    /// A browser closes the connection of a request that it has given up.
    private var isGone: Bool {
        var byte: UInt8 = 0
        let count = recv(socket, &byte, 1, Int32(MSG_PEEK | MSG_DONTWAIT))
        return count == 0 || count < 0 && errno != EAGAIN && errno != EINTR
    }

    /// Closing with unread bytes resets the connection, and the refusal could be lost with it.
    private func drain() {
        shutdown(socket, Int32(SHUT_WR))
        var buffer = [UInt8](repeating: 0, count: 1 << 16)
        for _ in 0..<64 where recv(socket, &buffer, buffer.count, 0) <= 0 { return }
    }

    private static let reasons = [
        200: "OK", 400: "Bad Request", 403: "Forbidden", 404: "Not Found", 405: "Method Not Allowed",
        421: "Misdirected Request",
        431: "Request Header Fields Too Large", 503: "Service Unavailable",
    ]

    private func send(_ answer: PageAnswer, withBody: Bool = true) {
        let head = [
            "HTTP/1.1 \(answer.status) \(Self.reasons[answer.status] ?? "")", "Content-Type: \(answer.type)",
            "Content-Length: \(answer.body.utf8.count)", "Allow: GET, HEAD", "Cache-Control: no-store",
            "X-Content-Type-Options: nosniff", "Connection: close", "", "",
        ]
        var bytes = Array((head.joined(separator: "\r\n") + (withBody ? answer.body : "")).utf8)[...]
        while !bytes.isEmpty {
            let sent = bytes.withUnsafeBytes {
                Glibc.send(socket, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
            }
            if sent < 0, errno == EINTR { continue }
            guard sent > 0 else { return }
            bytes = bytes.dropFirst(sent)
        }
    }
}

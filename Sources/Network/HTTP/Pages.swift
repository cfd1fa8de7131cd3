import NIOCore
import NIOHTTP1

/// The answer to a request that is answered as a whole.
package struct Page: Sendable {
    package var status: HTTPResponseStatus
    package var type: String
    package var body: [UInt8]
    package var headers: [(String, String)]

    package init(
        _ status: HTTPResponseStatus = .ok, type: String = "text/plain; charset=utf-8", text: String,
        headers: [(String, String)] = []
    ) {
        (self.status, self.type, body, self.headers) = (status, type, Array(text.utf8), headers)
    }
}

/// Answers each request by a page that a function makes, on whatever thread it likes. Bodies of requests are not read.
package final class Pages: HTTPRequests {
    package typealias Answer = (HTTPRequestHead) -> EventLoopFuture<Page>

    private let connection: HTTPConnection
    private let answer: Answer

    package init(on connection: HTTPConnection, _ answer: @escaping Answer) {
        self.connection = connection
        self.answer = answer
    }

    package func onHead(_ head: HTTPRequestHead) { connection.askForBody() }

    package func onEnd(of head: HTTPRequestHead) {
        answer(head).assumeIsolated().whenComplete { [connection] result in
            let page = (try? result.get()) ?? Page(.internalServerError, text: "Cannot generate the page.\n")
            connection.respond(page.status, page.body, type: page.type, extra: page.headers)
        }
    }
}

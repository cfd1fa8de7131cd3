import HTTP
import NIOCore
import NIOHTTP1
import NIOPosix
import StudyCommands

extension LabSite {
    /// The page that a request is for. The checker may take its time, on one of these threads, until nobody waits any more.
    func page(
        for head: HTTPRequestHead, _ client: Pages.Client, on threads: NIOThreadPool, _ loop: any EventLoop
    ) -> EventLoopFuture<Page> {
        threads.runIfActive(eventLoop: loop) {
            let headers = [("Cache-Control", "no-store"), ("X-Content-Type-Options", "nosniff")]
            guard head.method == .GET || head.method == .HEAD,
                head.uri.hasPrefix("/")
            else {
                return Page(
                    .methodNotAllowed, text: "Only GET of an address of the lab is answered.\n",
                    headers: headers)
            }
            let path =
                if case .path(let path) = RequestTarget(head.method, head.uri) { path } else { head.uri }
            let query = QueryParameters(uri: head.uri).pairs
            let answer = answer(
                path: path, query: Dictionary(query) { $1 }, isInterrupted: { client.isGone })
            return Page(
                HTTPResponseStatus(statusCode: answer.status), type: answer.type, text: answer.body,
                headers: headers)
        }
    }
}

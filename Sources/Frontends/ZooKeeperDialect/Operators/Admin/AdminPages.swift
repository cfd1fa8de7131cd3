import Endpoints
import HTTP
import NIOCore
import NIOHTTP1
import TextForms

/// What a listener for operators offers.
package enum AdminOffer: Sendable {
    /// `/commands` and `/metrics`.
    case all
    case metrics
}

extension ZooKeeperServer {
    /// How long a client may take to ask.
    private static let patience = TimeAmount.seconds(30)

    /// Adds what serves an operator's requests over HTTP; called on the channel's event loop.
    package func configureAdmin(_ channel: any Channel, _ offer: AdminOffer, isEncrypted: Bool = false) throws
    {
        // Who says no more still reads.
        try channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: true)
        let (pipeline, eventLoop) = (channel.pipeline.syncOperations, channel.eventLoop)
        try pipeline.configureHTTPServerPipeline(withErrorHandling: true)
        let origin = ClientOrigin(of: channel, isEncrypted: isEncrypted)
        try pipeline.addHandler(
            HTTPConnection(.init(patience: Self.patience, servesOne: true, background: reads)) {
                Pages(on: $0) { head in
                    (offer == .all ? self.backupPage(for: head, from: origin, on: eventLoop) : nil)
                        ?? self.page(for: head, offer, from: origin, on: eventLoop)
                }
            })
    }

    private static let commands = "/commands"

    private func page(
        for head: HTTPRequestHead, _ offer: AdminOffer, from origin: ClientOrigin, on eventLoop: any EventLoop
    ) -> EventLoopFuture<Page> {
        func succeed(_ page: Page) -> EventLoopFuture<Page> {
            eventLoop.makeSucceededFuture(page)
        }
        guard head.method == .GET || head.method == .HEAD else {
            return succeed(Page(.methodNotAllowed, text: "Only GET and HEAD are allowed.\n"))
        }
        let parts = head.uri.split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
        let (path, query) = (parts[0], parts.count > 1 ? parts[1] : "")
        if path == "/metrics" {
            return report(.tree, needsService: false, on: eventLoop).map { [operators] report in
                Page(
                    type: "text/plain; version=0.0.4; charset=utf-8",
                    text: MetricsPage.render(report, operators))
            }
        }
        guard offer == .all, path == Self.commands || path.hasPrefix(Self.commands + "/") else {
            let offered = offer == .all ? "Use \(Self.commands) or /metrics" : "Use /metrics"
            return succeed(Page(.notFound, text: "Not found. \(offered).\n"))
        }
        let name = path.dropFirst(Self.commands.count + 1)
        guard !name.isEmpty else {
            let links = (AdminCommand.allCases.map(\.rawValue) + ["restore", "snapshot"]).sorted().map {
                "<a href=\"\(Self.commands)/\($0)\">\($0)</a>\n<br/>\n"
            }
            return succeed(Page(type: "text/html; charset=utf-8", text: links.joined()))
        }
        guard let command = AdminCommand(name: String(name)) else {
            return succeed(Self.json(AdminAnswer.unknown(String(name))))
        }
        if let page: Page = refusal(of: command, head, from: origin) { return succeed(page) }
        let arguments = query.split(separator: "&").map {
            $0.split(separator: "=", maxSplits: 1).map(String.init)
        }
        return carryOut(command, on: eventLoop).flatMap { [self] in
            report(command.scope, on: eventLoop).map { [settings, operators] report in
                let answer = AdminAnswer(report: report, settings: settings, desk: operators)
                return Self.json(
                    answer.value(of: command) { name in arguments.first { $0.count == 2 && $0[0] == name }?[1]
                    })
            }
        }
    }

    private func carryOut(_ command: AdminCommand, on eventLoop: any EventLoop) -> EventLoopFuture<Void> {
        guard service.status.leaderID != 0 else { return eventLoop.makeSucceededVoidFuture() }
        return switch command {
        case .statReset: onEndpoints({ $0.resetTraffic() }, on: eventLoop)
        case .connectionStatReset: onEndpoints({ $0.resetConnections() }, on: eventLoop)
        default: eventLoop.makeSucceededVoidFuture()
        }
    }

    private static func json(_ value: JSONValue) -> Page {
        Page(type: "application/json", text: value.apacheEncoded())
    }
}

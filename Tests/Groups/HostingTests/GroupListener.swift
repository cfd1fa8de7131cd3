import Hosting
import Synchronization

/// Reads the news of a member as they come, and keeps them. It answers a call with the same text in capitals,
/// and none that is empty.
final class GroupListener: Sendable {
    let group: Group
    private let heard = Mutex([GroupNews]())

    init(_ group: Group) {
        self.group = group
        Task { [weak self] in
            for await news in group.news {
                if case .call(let call) = news {
                    if call.payload.count > 0 { try call.answer(Payload("\(call.payload)".uppercased())) }
                } else {
                    self?.heard.withLock { $0.append(news) }
                }
            }
        }
    }

    var news: [GroupNews] { heard.withLock { $0 } }
    var events: [GroupEvent] { news.compactMap { if case .event(let event) = $0 { event } else { nil } } }
    var views: [View] { events.compactMap { if case .installed(let view, as: _) = $0 { view } else { nil } } }
    var texts: [String] {
        events.compactMap { if case .delivered(_, let payload) = $0 { "\(payload)" } else { nil } }
    }

    func waits(_ seconds: Int = 20, for condition: @Sendable (GroupListener) -> Bool) async throws -> Bool {
        for _ in 0..<seconds * 100 {
            if condition(self) { return true }
            try await Task.sleep(for: .milliseconds(10))
        }
        return condition(self)
    }
}

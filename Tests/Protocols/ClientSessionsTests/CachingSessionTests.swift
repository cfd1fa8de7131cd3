import Automata
import ChubbyProtocol
import ClientSessions
import Testing

@Suite("A client's session") struct CachingSessionTests {
    private struct Client {
        var session = CachingSession(CachingSession.Settings())
        var asked: UInt64 = 0
        let file = CacheKey.node(CellPath.root.child(named: "f"))

        /// Asked at 0 s, and granted 12 s by an answer that took two.
        init() {
            give(.connected, at: 0)
            grant(at: 2_000)
        }

        @discardableResult mutating func give(_ input: CachingSession.Input, at millis: UInt64)
            -> [CachingSession.Output]
        {
            var outputs: [CachingSession.Output] = []
            session.step(input, at: .zero + .milliseconds(millis), into: &outputs)
            for case .send(let message) in outputs where message.number != 0 { asked = message.number }
            return outputs
        }

        @discardableResult mutating func grant(at millis: UInt64, epoch: UInt64 = 1, _ notices: [Notice] = [])
            -> [CachingSession.Output]
        {
            var update = SessionUpdate()
            (update.caller, update.answers, update.leaseMillis) = (
                Caller(session: 1, secret: 2, epoch: epoch), asked, 12_000
            )
            update.notices = notices.enumerated().map { index, notice in
                var notice = notice
                notice.number = UInt64(index + 1)
                return notice
            }
            return give(.received(update), at: millis)
        }

        mutating func remember(by ticket: CachingSession.ReadTicket? = nil, isCacheable: Bool = true) {
            var answer = CellAnswer(stat: CellStat())
            answer.isCacheable = isCacheable
            session.remember(answer, hasContents: true, as: file, by: ticket ?? session.ticket(at: .zero)!)
        }

        func caches(at millis: UInt64) -> Bool {
            session.cached(file, at: .zero + .milliseconds(millis)) != nil
        }
    }

    @Test(
        "C62: a client counts its lease from when it asked, less 1 %, and needs no timer to know that it is over"
    )
    func conservative() {
        var client = Client()
        client.remember()
        #expect(client.caches(at: 11_879) && !client.caches(at: 11_880))
        #expect(client.session.wakeAt == Instant(nanoseconds: 6_890_400_000))
        client.give(.timePassed, at: 7_000)
        client.grant(at: 9_000)
        #expect(client.caches(at: 18_879) && !client.caches(at: 18_880))
    }

    @Test(
        "C63, C64: in jeopardy the cache is empty and off, and a renewal within the grace period makes the session safe"
    )
    func jeopardy() {
        var client = Client()
        client.remember()
        #expect(client.give(.disconnected, at: 12_000) == [.entered(.jeopardy)])
        #expect(
            client.session.ticket(at: .zero + .seconds(12)) == nil
                && !client.session.isSafe(at: .zero + .seconds(12)))
        client.give(.connected, at: 56_000)
        #expect(client.grant(at: 56_800) == [.entered(.safe)] && !client.caches(at: 56_800))
    }

    @Test("C65: after the grace period of 45 s the session is over for good")
    func expiry() {
        var client = Client()
        client.give(.connected, at: 56_000)
        #expect(client.grant(at: 56_880) == [.entered(.expired)])
        #expect(client.give(.connected, at: 57_000) == [] && client.session.wakeAt == nil)
    }

    @Test("an invalidation is acknowledged, and an answer that it has overtaken is not cached")
    func overtaken() {
        var client = Client()
        let ticket = client.session.ticket(at: .zero)
        client.remember()
        guard case .send(let sent)? = client.grant(at: 3_000, [Notice(invalidating: client.file)]).first
        else { return #expect(Bool(false)) }
        #expect(sent.acknowledged == 1 && !client.caches(at: 3_000))
        client.remember(by: ticket)
        client.remember(isCacheable: false)
        #expect(!client.caches(at: 3_000))
    }

    @Test("a new epoch empties the cache, and an old one is not believed any more")
    func epochs() {
        var client = Client()
        client.remember()
        #expect(
            client.grant(at: 3_000, epoch: 2, [Notice(.failOver)]).count == 2 && !client.caches(at: 3_000))
        client.give(.timePassed, at: 7_000)
        client.grant(at: 7_100, epoch: 1)
        #expect(!client.session.isSafe(at: .zero + .seconds(12)))
    }

    @Test("a renewal that is not answered sends the client to another member")
    func patience() {
        var client = Client()
        client.give(.timePassed, at: 7_000)
        #expect(
            client.give(.timePassed, at: 9_999) == [] && client.give(.timePassed, at: 10_000) == [.reconnect])
    }

    @Test("a watch goes on behind what it has had, whatever a member that lags says")
    func watchPosition() {
        var position = WatchPosition(from: 0)
        position.started(at: 7)
        var events: [Int64] = [6, 7, 8, 8, 9]
        position.admit(&events) { $0 }
        position.started(at: 20)
        position.progressed(to: 5)
        #expect(events == [8, 8, 9] && position.next == 10)
        position.progressed(to: 30)
        #expect(position.next == 31)
    }
}

import Automata
import Coordination
import Testing

private func at(_ milliseconds: UInt64) -> Instant { .zero + .milliseconds(milliseconds) }

@Suite("Contact with a quorum") struct QuorumContactTests {
    private let fresh = QuorumContact(electionTimeout: .seconds(1))

    @Test("a member that lists only itself needs no probes once it leads", arguments: [0, 7] as [UInt64])
    func onlyMember(leader: UInt64) {
        var status = ServiceStatus()
        (status.memberID, status.leaderID) = (7, leader)
        status.members = [ServiceMember(id: 7, name: "first", peerURLs: [], clientURLs: [], isLearner: false)]
        #expect(status.isOnlyMember == (leader == 7))
    }

    @Test("an idle or paused process has not lost contact, and probes only when a client needs it")
    func idle() {
        var contact: QuorumContact = fresh
        #expect(!contact.isDue(at: at(0), isNeeded: false) && contact.isDue(at: at(0), isNeeded: true))
        contact.onProbeSent(at: at(0))
        #expect(!contact.isDue(at: at(600), isNeeded: true))
        contact.onProbeEnded(succeeded: true)
        #expect(!contact.isDue(at: at(499), isNeeded: true) && contact.isDue(at: at(500), isNeeded: true))
        #expect(!contact.isLost(at: at(60_000)))
    }

    @Test("the time counts from the first probe that failed, and probes go on until one succeeds")
    func loss() {
        var contact: QuorumContact = fresh
        contact.onProbeSent(at: at(1_000))
        contact.onProbeEnded(succeeded: false)
        #expect(contact.isDue(at: at(1_100), isNeeded: false))
        contact.onProbeSent(at: at(3_000))
        #expect(!contact.isLost(at: at(4_999)) && contact.isLost(at: at(5_000)))
        contact.onProbeEnded(succeeded: true)
        #expect(contact.silence(at: at(9_000)) == .zero)
    }

    @Test(
        "the patience is four election timeouts, within bounds",
        arguments: [(100, 4_000), (1_500, 6_000), (5_000, 8_000)] as [(UInt64, UInt64)])
    func patience(electionTimeout: UInt64, expected: UInt64) {
        #expect(
            QuorumContact(electionTimeout: .milliseconds(electionTimeout)).patience == .milliseconds(expected)
        )
    }
}

@Suite("Confirmation of a session") struct SessionConfirmationTests {
    private let fresh = SessionConfirmation(timeout: .seconds(12), requested: .zero)

    @Test(
        "a client gives up before its session can expire, whenever its member freezes",
        arguments: [400, 4_000, 40_000] as [UInt64])
    func lastResponse(timeout: UInt64) {
        let session = SessionConfirmation(timeout: .milliseconds(timeout), requested: .zero)
        let last: UInt64? = (0...timeout).last {
            session.mayRespond(at: at($0)) || session.maySend(at: at($0))
        }
        #expect(last.map { $0 + timeout * 2 / 3 < timeout } == true)
    }

    @Test("watch events may leave until the next ping is due, and a silent client is not renewed")
    func watchEvents() {
        var session = fresh
        session.onHeard(at: at(1_000))
        let steps = [
            session.beginRenewalIfHeard(at: at(1_200)), session.beginRenewalIfHeard(at: at(1_300)),
            session.onRenewed(at: at(1_310)), session.beginRenewalIfHeard(at: at(1_800)),
        ]
        #expect(steps == [false, true, true, false])
        #expect(session.maySend(at: at(5_000)) && !session.maySend(at: at(5_050)))
    }

    @Test("a busy client is renewed before its requests have to wait, one renewal at a time")
    func busy() {
        var session: SessionConfirmation = fresh
        let begun: [Bool] = [1_499, 1_500, 1_600].map { session.beginRenewalIfDue(at: at($0)) }
        #expect(begun == [false, true, false] && session.mayRespond(at: at(1_600)))
    }

    @Test("a renewal counts from when it was requested")
    func slowRenewal() {
        var session: SessionConfirmation = fresh
        _ = session.beginRenewalIfDue(at: at(4_000))
        #expect(!session.mayRespond(at: at(4_000)))
        let isConfirmed: Bool = session.onRenewed(at: at(6_500))
        #expect(isConfirmed && session.mayRespond(at: at(6_999)) && !session.mayRespond(at: at(7_000)))
        #expect(!session.mustDisconnect(at: at(60_000)))
    }

    @Test(
        "an unconfirmed renewal ends the connection, after at least a quarter of the timeout",
        arguments: [(1_500, 7_000), (4_000, 7_000), (6_000, 9_000)] as [(UInt64, UInt64)])
    func disconnection(requested: UInt64, deadline: UInt64) {
        var session: SessionConfirmation = fresh
        _ = session.beginRenewalIfDue(at: at(requested))
        #expect(!session.mustDisconnect(at: at(deadline - 1)) && session.mustDisconnect(at: at(deadline)))
    }

    @Test(
        "a silent client is disconnected at the last check before its session can expire",
        arguments: [(0, 500, 11_250), (0, 6_000, 9_000), (5_500, 500, 11_500)] as [(UInt64, UInt64, UInt64)])
    func silentClient(heard: UInt64, interval: UInt64, deadline: UInt64) {
        var session = fresh
        session.onHeard(at: at(heard))
        #expect(!session.mustDisconnectIfSilent(at: at(deadline - 1), interval: .milliseconds(interval)))
        #expect(session.mustDisconnectIfSilent(at: at(deadline), interval: .milliseconds(interval)))
    }

    @Test("a member that wakes after the timeout does not take a response for a confirmation")
    func lateResponse() {
        var session: SessionConfirmation = fresh
        _ = session.beginRenewalIfDue(at: at(13_000))
        let isConfirmed: Bool = session.onRenewed(at: at(13_001))
        #expect(!isConfirmed && !session.mayRespond(at: at(13_001)))
    }

    @Test("the shorter a session is, the sooner a silent member refuses to resume it")
    func resumption() {
        #expect(SessionConfirmation.refusesResumption(timeout: .seconds(4), silence: .milliseconds(500)))
        #expect(!SessionConfirmation.refusesResumption(timeout: .seconds(30), silence: .seconds(2)))
    }
}

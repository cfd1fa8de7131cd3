import Coordination
import Endpoints
import NIOCore
import Testing

@testable import AdminAPI

@Suite("The web console's logins") struct ConsoleTests {
    private let login = Login { _ in nil }

    @Test("a session ends after its lifetime")
    func expiry() {
        let (sessions, start) = (ConsoleSessions(), NIODeadline.uptimeNanoseconds(1))
        let token = sessions.begin(login, isVerified: true, at: start)
        #expect(sessions.login(of: token, at: start + ConsoleSessions.lifetime - .seconds(1)) != nil)
        #expect(sessions.login(of: token, at: start + ConsoleSessions.lifetime) == nil)
    }

    @Test("logins that anybody can make push out only each other")
    func flood() {
        let sessions = ConsoleSessions()
        let tokens = (0...UInt64(ConsoleSessions.maxSessions)).map {
            sessions.begin(login, isVerified: $0 == 0, at: .uptimeNanoseconds($0))
        }
        #expect(
            tokens.indices.filter { sessions.login(of: tokens[$0], at: .uptimeNanoseconds(0)) == nil } == [1])
    }

    @Test(
        "in a secured cluster, only a verified ZooKeeper account gets what is open to everybody or to its address"
    )
    func unverifiedAccounts() {
        let identity = ClientIdentity("digest", "a:b")
        func viewer(isVerified: Bool) -> Viewer {
            Viewer(
                account: Account(
                    principal: "a", isAdministrator: false, isVerified: isVerified,
                    rights: .zookeeper([identity])),
                origin: ClientLabel(address: "10.0.0.1"), isClusterSecured: true)
        }
        let lists = [
            [], AccessEntry.open, [AccessEntry(.read, ClientIdentity("ip", "10.0.0.0/8"))],
            [AccessEntry(.read, identity)],
        ]
        #expect(lists.map { viewer(isVerified: true).may(.read, by: $0) } == [true, true, true, true])
        #expect(lists.map { viewer(isVerified: false).may(.read, by: $0) } == [false, false, false, true])
    }
}

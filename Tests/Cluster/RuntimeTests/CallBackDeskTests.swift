import Automata
import NIOCore
import NIOPosix
import Testing

@testable import Runtime

@Suite("Reverse connections") struct CallBackDeskTests {
    @Test("can be requested whichever of two simultaneous connections the peer keeps", arguments: [0, 1])
    func simultaneousConnections(kept: Int) throws {
        let (loop, peer) = (MultiThreadedEventLoopGroup.singleton.next(), ProcessID(2))
        let desk = CallBackDesk(on: loop, patience: .seconds(1))
        let lines = try (0..<2).map { _ in
            try ServerBootstrap(group: loop).bind(host: "127.0.0.1", port: 0).wait()
        }
        try loop.submit { for line in lines { desk.add(line: line, of: peer) } }.wait()
        for (closed, isReachable) in [(1 - kept, true), (kept, false)] {
            lines[closed].close(promise: nil)
            try lines[closed].closeFuture.wait()
            #expect(try loop.submit { desk.hasLine(to: peer) }.wait() == isReachable)
        }
    }
}

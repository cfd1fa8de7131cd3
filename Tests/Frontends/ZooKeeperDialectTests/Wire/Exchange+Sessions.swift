import Coordination

@testable import ZooKeeperDialect

extension Exchange {
    /// Who it is, what it watches, and how the session goes on.
    static let sessions: [Exchange] = [
        Exchange(
            "auth",
            asks: .auth(scheme: bytes("digest"), credentials: bytes("bob:secret")),
            """
            fffffffc0000006400000000000000066469676573740000000a626f623a736563726574
            """,
            isTold: .done,
            """
            fffffffc000000000000000000000000
            """),
        Exchange(
            "whoAmI",
            asks: .whoAmI,
            """
            000000160000006b
            """,
            isTold: .identities([ClientIdentity("digest", "bob"), ClientIdentity("ip", "127.0.0.1")]),
            """
            00000016000000000000000e00000000000000020000000664696765737400000003626f6200000002697000
            0000093132372e302e302e31
            """),
        Exchange(
            "sync",
            asks: .sync(bytes("/a")),
            """
            0000001700000009000000022f61
            """,
            isTold: .path(bytes("/a")),
            """
            00000017000000000000000e00000000000000022f61
            """),
        Exchange(
            "reconfig, which is disabled",
            asks: .reconfig(
                Reconfiguration(
                    joining: bytes("server.9=x:1:2"), leaving: bytes("8"), members: nil, version: 5)),
            """
            0000001b000000100000000e7365727665722e393d783a313a320000000138ffffffff0000000000000005
            """,
            isTold: .refused(.reconfigurationDisabled),
            """
            0000001b0000000000000011ffffff85
            """),
        Exchange(
            "setWatches after a connection was lost",
            asks: .setWatches(
                RearmedWatches(relativeZxid: 17, data: [bytes("/a")], exist: [bytes("/nothing")])),
            """
            0000001e00000065000000000000001100000001000000022f6100000001000000082f6e6f7468696e670000
            0000
            """,
            isTold: .done,
            """
            0000001e000000000000001100000000
            """),
        Exchange(
            "setWatches2, with persistent watches",
            asks: .setWatches(
                RearmedWatches(
                    relativeZxid: 17, data: [bytes("/a")], exist: [bytes("/nothing")],
                    persistent: [bytes("/a")], persistentRecursive: [bytes("/c")])),
            """
            0000002100000069000000000000001100000001000000022f6100000001000000082f6e6f7468696e670000
            000000000001000000022f6100000001000000022f63
            """,
            isTold: .done,
            """
            00000021000000000000001100000000
            """),
        Exchange(
            "addWatch",
            asks: .addWatch(bytes("/a"), isRecursive: false),
            """
            0000001f0000006a000000022f6100000000
            """,
            isTold: .number(0),
            """
            0000001f00000000000000110000000000000000
            """),
        Exchange(
            "addWatch, recursive",
            asks: .addWatch(bytes("/c"), isRecursive: true),
            """
            000000200000006a000000022f6300000001
            """,
            isTold: .number(0),
            """
            0000002000000000000000110000000000000000
            """),
        Exchange(
            "checkWatches",
            asks: .checkWatches(bytes("/a"), .any),
            """
            0000002200000011000000022f6100000003
            """,
            isTold: .done,
            """
            00000022000000000000001100000000
            """),
        Exchange(
            "removeWatches",
            asks: .removeWatches(bytes("/a"), .data),
            """
            0000002300000012000000022f6100000002
            """,
            isTold: .done,
            """
            00000023000000000000001100000000
            """),
        Exchange(
            "removeWatches where there is none",
            asks: .removeWatches(bytes("/t"), .children),
            """
            0000002400000012000000022f7400000001
            """,
            isTold: .refused(.noWatcher),
            """
            000000240000000000000011ffffff87
            """),
        Exchange(
            "ping",
            asks: .ping,
            """
            fffffffe0000000b
            """,
            isTold: .done,
            """
            fffffffe000000000000001100000000
            """),
        Exchange(
            "closeSession",
            asks: .closeSession,
            """
            00000025fffffff5
            """,
            isTold: .done,
            """
            00000025000000000000001200000000
            """),
    ]
}

import Coordination

@testable import ZooKeeperDialect

extension Exchange {
    /// What it changes, one at a time.
    static let changes: [Exchange] = [
        Exchange(
            "create: the path alone",
            asks: .change(WantedChange(operation: .create(.init(path: bytes("/a"), data: bytes("data"))))),
            """
            0000000100000001000000022f610000000464617461000000010000001f00000005776f726c640000000661
            6e796f6e6500000000
            """,
            isTold: .path(bytes("/a")),
            """
            00000001000000000000000200000000000000022f61
            """),
        Exchange(
            "a number appended, and null for data",
            asks: .change(
                WantedChange(operation: .create(.init(path: bytes("/a/s-"), data: nil, isSequential: true)))),
            """
            0000000200000001000000052f612f732dffffffff000000010000001f00000005776f726c6400000006616e
            796f6e6500000002
            """,
            isTold: .path(bytes("/a/s-0000000000")),
            """
            000000020000000000000003000000000000000f2f612f732d30303030303030303030
            """),
        Exchange(
            "create2 of an ephemeral node without bytes",
            asks: .change(
                WantedChange(
                    operation: .create(.init(path: bytes("/a/e"), data: [], kind: .ephemeral)),
                    wantsStat: true)),
            """
            000000030000000f000000042f612f6500000000000000010000001f00000005776f726c6400000006616e79
            6f6e6500000001
            """,
            isTold: .created(
                bytes("/a/e"),
                stat(
                    revisions: (4, 4, 4), times: (1_797_629_248_001, 1_797_629_248_001),
                    owner: 0x100_000d_3206_0000)),
            """
            00000003000000000000000400000000000000042f612f6500000000000000040000000000000004000001a2
            8b0d8201000001a28b0d82010000000000000000000000000100000d32060000000000000000000000000000
            00000004
            """),
        Exchange(
            "createContainer",
            asks: .change(
                WantedChange(
                    operation: .create(.init(path: bytes("/c"), data: bytes("data"), kind: .container)),
                    wantsStat: true)),
            """
            0000000400000013000000022f630000000464617461000000010000001f00000005776f726c640000000661
            6e796f6e6500000004
            """,
            isTold: .created(
                bytes("/c"),
                stat(revisions: (5, 5, 5), times: (1_797_629_248_027, 1_797_629_248_027), dataCount: 4)),
            """
            00000004000000000000000500000000000000022f6300000000000000050000000000000005000001a28b0d
            821b000001a28b0d821b00000000000000000000000000000000000000000000000400000000000000000000
            0005
            """),
        Exchange(
            "createTTL",
            asks: .change(
                WantedChange(
                    operation: .create(.init(path: bytes("/t"), data: bytes("data"), kind: .timed(60000))),
                    wantsStat: true)),
            """
            0000000500000015000000022f740000000464617461000000010000001f00000005776f726c640000000661
            6e796f6e6500000005000000000000ea60
            """,
            isTold: .created(
                bytes("/t"),
                stat(revisions: (6, 6, 6), times: (1_797_629_248_047, 1_797_629_248_047), dataCount: 4)),
            """
            00000005000000000000000600000000000000022f7400000000000000060000000000000006000001a28b0d
            822f000001a28b0d822f00000000000000000000000000000000000000000000000400000000000000000000
            0006
            """),
        Exchange(
            "createTTL with a number appended",
            asks: .change(
                WantedChange(
                    operation: .create(
                        .init(path: bytes("/t"), data: bytes("data"), kind: .timed(60000), isSequential: true)
                    ), wantsStat: true)),
            """
            0000000600000015000000022f740000000464617461000000010000001f00000005776f726c640000000661
            6e796f6e6500000006000000000000ea60
            """,
            isTold: .created(
                bytes("/t0000000003"),
                stat(revisions: (7, 7, 7), times: (1_797_629_248_055, 1_797_629_248_055), dataCount: 4)),
            """
            000000060000000000000007000000000000000c2f7430303030303030303033000000000000000700000000
            00000007000001a28b0d8237000001a28b0d8237000000000000000000000000000000000000000000000004
            000000000000000000000007
            """),
        Exchange(
            "setData",
            asks: .change(WantedChange(operation: .setData(bytes("/later"), bytes("more"), version: 0))),
            """
            0000000a00000005000000062f6c61746572000000046d6f726500000000
            """,
            isTold: .stat(
                stat(
                    revisions: (8, 9, 8), times: (1_797_629_248_067, 1_797_629_248_085), versions: (1, 0, 0),
                    dataCount: 4)),
            """
            0000000a00000000000000090000000000000000000000080000000000000009000001a28b0d8243000001a2
            8b0d8255000000010000000000000000000000000000000000000004000000000000000000000008
            """),
        Exchange(
            "setData of another version",
            asks: .change(WantedChange(operation: .setData(bytes("/later"), bytes("more"), version: 7))),
            """
            0000000b00000005000000062f6c61746572000000046d6f726500000007
            """,
            isTold: .refused(.badVersion),
            """
            0000000b000000000000000affffff99
            """),
        Exchange(
            "delete of any version",
            asks: .change(WantedChange(operation: .delete(bytes("/a/e"), version: nil))),
            """
            0000000f00000002000000042f612f65ffffffff
            """,
            isTold: .done,
            """
            0000000f000000000000000b00000000
            """),
        Exchange(
            "delete of what is not there",
            asks: .change(WantedChange(operation: .delete(bytes("/none"), version: nil))),
            """
            0000001000000002000000052f6e6f6e65ffffffff
            """,
            isTold: .refused(.noNode),
            """
            00000010000000000000000cffffff9b
            """),
        Exchange(
            "setACL",
            asks: .change(
                WantedChange(
                    operation: .setAccess(
                        bytes("/later"),
                        [AccessEntry(.all, ClientIdentity("auth", "")), AccessEntry(.read, .anyone)],
                        version: 0))),
            """
            0000001100000007000000062f6c61746572000000020000001f000000046175746800000000000000010000
            0005776f726c6400000006616e796f6e6500000000
            """,
            isTold: .stat(
                stat(
                    revisions: (8, 9, 8), times: (1_797_629_248_067, 1_797_629_248_085), versions: (1, 0, 1),
                    dataCount: 4)),
            """
            00000011000000000000000d0000000000000000000000080000000000000009000001a28b0d8243000001a2
            8b0d8255000000010000000000000001000000000000000000000004000000000000000000000008
            """),
    ]
}

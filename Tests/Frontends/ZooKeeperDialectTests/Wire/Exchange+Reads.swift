import Coordination

@testable import ZooKeeperDialect

extension Exchange {
    /// What it reads.
    static let reads: [Exchange] = [
        Exchange(
            "exists, of what is not there",
            asks: .exists(bytes("/later"), watch: true),
            """
            0000000700000003000000062f6c6174657201
            """,
            isTold: .refused(.noNode),
            """
            000000070000000000000007ffffff9b
            """),
        Exchange(
            "getData",
            asks: .getData(bytes("/later"), watch: true),
            """
            0000000900000004000000062f6c6174657201
            """,
            isTold: .data(
                bytes("data"),
                stat(revisions: (8, 8, 8), times: (1_797_629_248_067, 1_797_629_248_067), dataCount: 4)),
            """
            00000009000000000000000800000000000000046461746100000000000000080000000000000008000001a2
            8b0d8243000001a28b0d82430000000000000000000000000000000000000000000000040000000000000000
            00000008
            """),
        Exchange(
            "getData of null",
            asks: .getData(bytes("/a/s-0000000000"), watch: false),
            """
            0000000c000000040000000f2f612f732d3030303030303030303000
            """,
            isTold: .data(nil, stat(revisions: (3, 3, 3), times: (1_797_629_247_990, 1_797_629_247_990))),
            """
            0000000c000000000000000a00000000ffffffff00000000000000030000000000000003000001a28b0d81f6
            000001a28b0d81f6000000000000000000000000000000000000000000000000000000000000000000000003
            """),
        Exchange(
            "getChildren",
            asks: .getChildren(bytes("/a"), watch: false, wantsStat: false),
            """
            0000000d00000008000000022f6100
            """,
            isTold: .names(NameList([bytes("s-0000000000"), bytes("e")])),
            """
            0000000d000000000000000a00000000000000020000000c732d303030303030303030300000000165
            """),
        Exchange(
            "getChildren2",
            asks: .getChildren(bytes("/a"), watch: true, wantsStat: true),
            """
            0000000e0000000c000000022f6101
            """,
            isTold: .children(
                NameList([bytes("s-0000000000"), bytes("e")]),
                stat(
                    revisions: (2, 2, 4), times: (1_797_629_247_958, 1_797_629_247_958), versions: (0, 2, 0),
                    dataCount: 4, childCount: 2)),
            """
            0000000e000000000000000a00000000000000020000000c732d303030303030303030300000000165000000
            00000000020000000000000002000001a28b0d81d6000001a28b0d81d6000000000000000200000000000000
            000000000000000004000000020000000000000004
            """),
        Exchange(
            "getACL",
            asks: .getACL(bytes("/later")),
            """
            0000001200000006000000062f6c61746572
            """,
            isTold: .access(
                [
                    AccessEntry(.all, ClientIdentity("digest", "bob:fyVmFCwVbTJYrznoSu1koqYEYF0=")),
                    AccessEntry(.read, .anyone),
                ],
                stat(
                    revisions: (8, 9, 8), times: (1_797_629_248_067, 1_797_629_248_085), versions: (1, 0, 1),
                    dataCount: 4)),
            """
            00000012000000000000000d00000000000000020000001f0000000664696765737400000020626f623a6679
            566d4643775662544a59727a6e6f5375316b6f7159455946303d0000000100000005776f726c640000000661
            6e796f6e6500000000000000080000000000000009000001a28b0d8243000001a28b0d825500000001000000
            0000000001000000000000000000000004000000000000000000000008
            """),
        Exchange(
            "getEphemerals",
            asks: .getEphemerals(prefix: bytes("/e")),
            """
            0000001400000067000000022f65
            """,
            isTold: .names(NameList([bytes("/e1")])),
            """
            00000014000000000000000e0000000000000001000000032f6531
            """),
        Exchange(
            "getAllChildrenNumber",
            asks: .getAllChildrenNumber(bytes("/a")),
            """
            0000001500000068000000022f61
            """,
            isTold: .number(1),
            """
            00000015000000000000000e0000000000000001
            """),
    ]
}

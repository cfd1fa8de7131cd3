import Coordination

@testable import ZooKeeperDialect

extension Exchange {
    /// Several operations at once.
    static let several: [Exchange] = [
        Exchange(
            "a multi that is done",
            asks: .multi([
                WantedChange(operation: .check(bytes("/a"), version: 0)),
                WantedChange(operation: .create(.init(path: bytes("/m"), data: bytes("data")))),
                WantedChange(
                    operation: .create(.init(path: bytes("/mc"), data: bytes("data"), kind: .container)),
                    wantsStat: true),
                WantedChange(
                    operation: .create(.init(path: bytes("/mt"), data: bytes("data"), kind: .timed(5000))),
                    wantsStat: true), WantedChange(operation: .setData(bytes("/m"), nil, version: 0)),
                WantedChange(operation: .delete(bytes("/m"), version: 1)),
            ]),
            """
            000000180000000e0000000d00ffffffff000000022f61000000000000000100ffffffff000000022f6d0000
            000464617461000000010000001f00000005776f726c6400000006616e796f6e65000000000000001300ffff
            ffff000000032f6d630000000464617461000000010000001f00000005776f726c6400000006616e796f6e65
            000000040000001500ffffffff000000032f6d740000000464617461000000010000001f00000005776f726c
            6400000006616e796f6e650000000500000000000013880000000500ffffffff000000022f6dffffffff0000
            00000000000200ffffffff000000022f6d00000001ffffffff01ffffffff
            """,
            isTold: .multi([
                .checked, .path(bytes("/m")),
                .created(
                    bytes("/mc"),
                    stat(revisions: (15, 15, 15), times: (1_797_629_248_283, 1_797_629_248_283), dataCount: 4)
                ),
                .created(
                    bytes("/mt"),
                    stat(revisions: (15, 15, 15), times: (1_797_629_248_283, 1_797_629_248_283), dataCount: 4)
                ),
                .stat(
                    stat(
                        revisions: (15, 15, 15), times: (1_797_629_248_283, 1_797_629_248_283),
                        versions: (1, 0, 0))), .deleted,
            ]),
            """
            00000018000000000000000f000000000000000d0000000000000000010000000000000000022f6d0000000f
            0000000000000000032f6d63000000000000000f000000000000000f000001a28b0d831b000001a28b0d831b
            00000000000000000000000000000000000000000000000400000000000000000000000f0000000f00000000
            00000000032f6d74000000000000000f000000000000000f000001a28b0d831b000001a28b0d831b00000000
            000000000000000000000000000000000000000400000000000000000000000f000000050000000000000000
            000000000f000000000000000f000001a28b0d831b000001a28b0d831b000000010000000000000000000000
            00000000000000000000000000000000000000000f000000020000000000ffffffff01ffffffff
            """),
        Exchange(
            "a multi of which the second operation is refused",
            asks: .multi([
                WantedChange(operation: .check(bytes("/a"), version: 0)),
                WantedChange(operation: .delete(bytes("/none"), version: nil)),
                WantedChange(operation: .create(.init(path: bytes("/m"), data: bytes("data")))),
            ]),
            """
            000000190000000e0000000d00ffffffff000000022f61000000000000000200ffffffff000000052f6e6f6e
            65ffffffff0000000100ffffffff000000022f6d0000000464617461000000010000001f00000005776f726c
            6400000006616e796f6e6500000000ffffffff01ffffffff
            """,
            isTold: .multi([.undone, .refused(.noNode), .refused(.runtimeInconsistency)]),
            """
            00000019000000000000001000000000ffffffff000000000000000000ffffffff00ffffff9bffffff9bffff
            ffff00fffffffefffffffeffffffff01ffffffff
            """),
        Exchange(
            "a multiRead, of which the last read fails",
            asks: .multiRead([.getData(bytes("/a")), .getChildren(bytes("/a")), .getData(bytes("/none"))]),
            """
            0000001a000000160000000400ffffffff000000022f61000000000800ffffffff000000022f610000000004
            00ffffffff000000052f6e6f6e6500ffffffff01ffffffff
            """,
            isTold: .multi([
                .data(
                    bytes("data"),
                    stat(
                        revisions: (2, 2, 11), times: (1_797_629_247_958, 1_797_629_247_958),
                        versions: (0, 3, 0), dataCount: 4, childCount: 1)),
                .names(NameList([bytes("s-0000000000")])),
                .refused(.noNode),
            ]),
            """
            0000001a00000000000000100000000000000004000000000000000004646174610000000000000002000000
            0000000002000001a28b0d81d6000001a28b0d81d60000000000000003000000000000000000000000000000
            0400000001000000000000000b000000080000000000000000010000000c732d30303030303030303030ffff
            ffff00ffffff9bffffff9bffffffff01ffffffff
            """),
    ]
}

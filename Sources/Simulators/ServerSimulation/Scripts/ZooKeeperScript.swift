/// What a `RequestScript` is for the other APIs: requests in one session, each with its error code and a part of its response.
@Simulated enum ZooKeeperScript {
    private typealias Step = (
        operation: ZooKeeperSession.Operation, request: JuteRecord, error: Int32, part: String
    )

    private static var steps: [Step] {
        func node(_ path: String, mode: Int32 = 0) -> JuteRecord {
            JuteRecord(path: path).text("data").openACL().int(mode)
        }
        func multi(_ parts: (ZooKeeperSession.Operation, JuteRecord)...) -> JuteRecord {
            parts.reduce(JuteRecord()) { $0.int($1.0.rawValue).flag(false).int(-1).raw($1.1.bytes) }.int(-1)
                .flag(true).int(-1)
        }
        let (top, leaf): (JuteRecord, JuteRecord) = (JuteRecord(path: "/s"), JuteRecord(path: "/s/a"))
        return [
            (.exists, top.flag(true), -101, ""),
            (.addWatch, top.int(1), 0, ""),
            (.create2, node("/s"), 0, "/s"),
            (.create, node("/s/n-", mode: 3), 0, "n-0000000000"),
            (.create, node("/s/n-0000000000/child"), -108, ""),
            (.createContainer, node("/s/box", mode: 4), 0, "box"),
            (.createTTL, node("/timed", mode: 5).long(1000), 0, "timed"),
            (.getChildren, top.flag(true), 0, "box"),
            (
                .multi,
                multi((.check, top.int(0)), (.create, node("/s/a")), (.setData, leaf.text("new").int(0))), 0,
                "/s/a"
            ),
            (.multi, multi((.delete, leaf.int(-1)), (.check, top.int(9))), 0, ""),
            (.multiRead, multi((.getData, leaf.flag(false)), (.getChildren, top.flag(false))), 0, "new"),
            (.getEphemerals, top, 0, "n-0000000000"),
            (.getAllChildrenNumber, top, 0, "\u{3}"),
            (.getChildren2, top.flag(false), 0, "box"),
            (.checkWatches, top.int(3), 0, ""),
            (.removeWatches, top.int(3), 0, ""),
            (.getACL, leaf, 0, "anyone"),
            (.setACL, leaf.int(1).int(31).text("ip").text("127.0.0.9").int(0), 0, ""),
            (.getData, leaf.flag(false), -102, ""),
            (.create, node("/s/box/item"), 0, ""),
            (.delete, JuteRecord(path: "/s/box/item").int(0), 0, ""),
            (.delete, top.int(-1), -111, ""),
            (.getData, JuteRecord(path: "/zookeeper/config").flag(false), 0, ""),
            (.whoAmI, JuteRecord(), 0, "ip"),
            (.close, JuteRecord(), 0, ""),
        ]
    }

    static func run(as client: ClientProcess, isChecked: Bool, setsACL: Bool) async {
        func expect(_ isRight: Bool, _ what: String) {
            if !isRight { World.trace("unexpected: \(what)") }
            if isChecked, !isRight { World.fail("ZooKeeper's \(what)") }
        }
        let session = ZooKeeperSession(client)
        for (number, step) in steps.enumerated() {
            if !setsACL, step.operation == .setACL || step.error == -102 { continue }
            let response = try? await session.call(step.operation, step.request, accepting: Array(-130..<0))
            let body = String(decoding: response?.body.bytes ?? [], as: UTF8.self)
            expect(
                response?.error == step.error && (step.part.isEmpty || body.contains(step.part)),
                "\(step.operation) in step \(number) has got \(response.map { "code \($0.error)" } ?? "no response")"
            )
        }
        for (word, part) in [
            ("ruok", "imok"), ("stat", "Mode"), ("mntr", "zk_znode_count"), ("conf", "tickTime"),
            ("cons", "queued"), ("wchs", "watch"), ("dump", "Session"),
        ] {
            let connection: Connection? = try? await Connection(
                client, to: client.anyServer(), port: API.zookeeper.port)
            connection?.send(Array(word.utf8))
            let text = String(decoding: (try? await connection?.readToEnd()) ?? [], as: UTF8.self)
            expect(text.contains(part), "\(word) has got \(text.prefix(200))")
        }
    }
}

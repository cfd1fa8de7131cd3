import ProtobufWire

/// A few random requests that a client sends on one connection without waiting for responses. They mix quick reads, writes,
/// large responses and requests that wait, and touch none of the workload's keys.
@Simulated struct RequestPipeline {
    private typealias HTTPRequest = (line: String, body: String)
    private typealias Call = (method: String, isStream: Bool, fields: (inout ProtobufWriter) -> Void)

    private static let key: String = "pipelined"
    private static let largeValue = String(repeating: "A", count: 20_000)

    let port: UInt64
    /// The name of each request, for messages, and its bytes.
    private(set) var requests: [(name: String, bytes: [UInt8])] = []

    init(for api: API) {
        port = api.port
        let count: Int = World.random.number(in: 1...8)
        switch api {
        case .zookeeper: addZooKeeperRequests(count)
        case .etcd where World.random.coin(): add(count, of: Self.etcdCalls)
        case .etcd: add(count, of: Self.etcdRequests)
        case .consul: add(count, of: Self.consulRequests)
        case .chubby where World.random.coin(): add(count, of: Self.chubbyCalls)
        case .chubby: add(count, of: Self.chubbyRequests)
        }
    }

    private static var value: String { World.oneIn(4) ? largeValue : "AAAA" }

    /// All connections share two leases, so that their lock requests wait for each other.
    private static var lease: UInt64 { World.random.element([7001, 7002]) }

    // MARK: HTTP/1.1

    private mutating func add(_ count: Int, of choices: [HTTPRequest]) {
        for _ in 0..<count {
            let (line, body): (String, String) = World.random.element(choices)
            var headers: [String] = []
            if !body.isEmpty, World.random.coin() { headers.append("Expect: 100-continue") }
            if World.oneIn(4) { headers.append("Accept-Encoding: gzip") }
            if World.oneIn(12) { headers.append("Connection: close") }
            requests.append((line, HTTPClient.request(line, body, headers: headers)))
        }
        if World.oneIn(3) { requests.append(("a malformed request", Array("\u{1} /\r\n\r\n".utf8))) }
    }

    private static var etcdRequests: [HTTPRequest] {
        let name: String = RequestScript.encoded("<\(key)>")
        return [
            ("POST /v3/kv/put", #"{"key":"\#(name)","value":"\#(value)"}"#),
            ("POST /v3/kv/range", #"{"key":"\#(name)"}"#),
            ("POST /v3/kv/range", #"{"key":"\#(name)","serializable":true}"#),
            ("POST /v3/kv/range", "{"),
            ("POST /v3/watch", #"{"create_request":{"key":"\#(name)"}}"#),
            ("POST /v3/lease/grant", #"{"ID":\#(lease),"TTL":3}"#),
            ("POST /v3/lease/keepalive", #"{"ID":\#(lease)}"#),
            ("POST /v3/lock/lock", #"{"name":"\#(name)","lease":\#(lease)}"#),
            ("POST /v3/maintenance/snapshot", "{}"), ("GET /health", ""), ("GET /version", ""),
        ]
    }

    private static var consulRequests: [HTTPRequest] {
        [
            ("PUT /v1/kv/\(key)", value), ("GET /v1/kv/\(key)", ""), ("GET /v1/kv/\(key)?stale", ""),
            ("GET /v1/kv/\(key)?index=999999999", ""), ("DELETE /v1/kv/\(key)", ""),
            ("PUT /v1/txn", #"[{"KV":{"Verb":"set","Key":"\#(key)","Value":"\#(value)"}}]"#),
            ("PUT /v1/txn", "["), ("PUT /v1/session/create", #"{"TTL":"10s"}"#),
            ("GET /v1/health/state/any", ""), ("GET /v1/agent/monitor", ""), ("GET /v1/snapshot", ""),
        ]
    }

    private static var chubbyRequests: [HTTPRequest] {
        [
            ("POST /v1/write/ls/local/\(key)", value), ("POST /v1/read/ls/local/\(key)", ""),
            ("POST /synod.chubby.v1.Cell/Locate", "{}"), ("POST /synod.chubby.v1.Cell/Locate", "{"),
            ("POST /synod.chubby.v1.Cell/KeepAlive", #"{"principal":"\#(key)"}"#),
        ]
    }

    // MARK: gRPC

    private mutating func add(_ count: Int, of choices: [Call]) {
        var writer = GRPCWriter()
        for _ in 0..<count {
            let call: Call = World.random.element(choices)
            writer.open(call.method, requiresLeader: World.random.coin())
            writer.write(ProtobufWriter.message(call.fields), isLast: !call.isStream)
            requests.append((call.method, writer.takeBytes()))
            guard World.oneIn(3) else { continue }
            writer.cancel()
            requests.append(("RST_STREAM", writer.takeBytes()))
        }
    }

    private static var etcdCalls: [Call] {
        let (key, value, lease): (String, String, UInt64) = (key, value, lease)
        func waiter(_ request: inout ProtobufWriter) {
            request.write(key, as: 1)
            request.write(lease, as: 2)
        }
        func put(_ request: inout ProtobufWriter) {
            request.write(key, as: 1)
            request.write(value, as: 2)
        }
        func grant(_ request: inout ProtobufWriter) {
            request.write(UInt64(3), as: 1)
            request.write(lease, as: 2)
        }
        return [
            ("/etcdserverpb.KV/Put", false, put),
            ("/etcdserverpb.KV/Range", false, { $0.write(key, as: 1) }),
            ("/etcdserverpb.Watch/Watch", true, { $0.nest(as: 1) { $0.write(key, as: 1) } }),
            ("/etcdserverpb.Lease/LeaseGrant", false, grant),
            ("/etcdserverpb.Lease/LeaseKeepAlive", true, { $0.write(lease, as: 1) }),
            ("/etcdserverpb.Maintenance/Snapshot", false, { _ in }),
            ("/v3lockpb.Lock/Lock", false, waiter), ("/v3electionpb.Election/Campaign", false, waiter),
            ("/v3electionpb.Election/Observe", false, { $0.write(key, as: 1) }),
        ]
    }

    private static var chubbyCalls: [Call] {
        [
            ("/synod.chubby.v1.Cell/Locate", false, { _ in }),
            ("/synod.chubby.v1.Cell/KeepAlive", false, { [key] in $0.write(key, as: 4) }),
            ("/synod.chubby.v1.Cell/Session", true, { [key] in $0.write(key, as: 4) }),
        ]
    }

    // MARK: ZooKeeper

    private mutating func addZooKeeperRequests(_ count: Int) {
        let node = JuteRecord(path: "/" + Self.key)
        let child = JuteRecord(path: "/\(Self.key)/n-")
        let ephemeralSequential: Int32 = 3
        let choices: [(ZooKeeperSession.Operation, JuteRecord)] = [
            (.create, node.text(Self.value).openACL().int(0)),
            (.create, child.text("").openACL().int(ephemeralSequential)),
            (.setData, node.text(Self.value).int(-1)), (.getData, node.flag(true)),
            (.getChildren, node.flag(true)), (.addWatch, node.int(1)), (.sync, node), (.ping, JuteRecord()),
            (.close, JuteRecord()),
        ]
        let password = [UInt8](repeating: 0, count: 16)
        addRecord("connect", JuteRecord().int(0).long(0).int(4000).long(0).buffer(password).flag(false))
        for number: Int in 1...count {
            let (operation, body): (ZooKeeperSession.Operation, JuteRecord) = World.random.element(choices)
            addRecord("\(operation)", JuteRecord().int(Int32(number)).int(operation.rawValue).raw(body.bytes))
        }
    }

    private mutating func addRecord(_ name: String, _ record: JuteRecord) {
        requests.append((name, Array(JuteRecord().buffer(record.bytes).bytes)))
    }
}

/// What the command line asks for.
struct Options {
    static let usage = """
        load --port P[,P…] --count N [options]: requests to etcd's, ZooKeeper's or Consul's servers, on one thread.

          --host A           IPv4 address of the server (127.0.0.1)
          --port P[,P…]      its port; connections are spread over several
          --connections N    connections (1)
          --streams M        requests in flight on each (1)
          --count N          requests in all
          --key NAME         the key, or with --keys above 1 what each key begins with (bench/key)
          --keys K           how many keys there are; eight digits tell them apart (1)
          --value-bytes N    bytes of every value (256)
          --in-order         the keys one after the other instead of by chance
          --seed S           what keys and puts are drawn from (1)
          --latencies FILE   writes the microseconds of each request, 32 bits each, lowest byte first
          --patience S       seconds without any answer that end the run (30)

        Over gRPC, puts and linearizable ranges:
          --puts PERCENT     how many of a hundred requests are puts, by chance; the others are ranges of one key (100)

        In ZooKeeper's protocol, where a key is a node's path and each connection a session:
          --zookeeper WHAT   create, delete, set, get, exists, or children, which lists the children of the nodes
          --children N       how many each of these nodes has (100)

        In Consul's, over HTTP/1.1 with one request in flight on each connection:
          --consul WHAT      put, or get, which reads what is there; consistent-get adds ?consistent

        `load kubernetes --help` describes the Kubernetes workload.

        Prints one JSON object once every request was answered with success. What is read must be there, with a value of
        --value-bytes. Anything else ends the run with a line that says why, and exit code 1; 2 for a wrong command line.

        """

    var host = "127.0.0.1"
    var ports: [Int] = []
    var connections = 1
    var streams = 1
    var count = 0
    var key = "bench/key"
    var keys = 1
    var writesOfHundred = 100
    var valueBytes = 256
    var isInOrder = false
    var seed: UInt64 = 1
    var latencies: String?
    var patienceSeconds = 30
    /// What is asked of a ZooKeeper server; nil for etcd's protocol.
    var zooKeeper: ZooKeeperRequest.Operation?
    var children = 100
    /// The same of a Consul's server.
    var consul: ConsulConnection.Operation?

    init(_ arguments: [String]) throws(Failure) {
        var rest = arguments[...]
        while let name = rest.popFirst() {
            if name == "--in-order" {
                isInOrder = true
                continue
            }
            guard Self.names.contains(name) else {
                throw Failure("\(name) is no option; --help lists them")
            }
            guard let value = rest.popFirst() else { throw Failure("\(name) wants a value") }
            try set(name, value)
        }
        if ports.isEmpty { throw Failure("--port is missing") }
        if count == 0 { throw Failure("--count is missing") }
        if connections * streams > count {
            throw Failure(
                "\(connections) connections with \(streams) streams are more than the \(count) requests")
        }
        if let zooKeeper {
            guard key.hasPrefix("/") else {
                throw Failure("--key wants a path, which begins with /, not \(key)")
            }
            writesOfHundred = zooKeeper.isWrite ? 100 : 0
        }
        if let consul {
            if streams > 1 { throw Failure("--consul has one request in flight on each connection") }
            writesOfHundred = consul == .put ? 100 : 0
        }
    }

    private static let names: Set = [
        "--host", "--port", "--connections", "--streams", "--count", "--key", "--keys", "--puts",
        "--value-bytes", "--seed", "--latencies", "--patience", "--zookeeper", "--children",
        "--consul",
    ]

    private mutating func set(_ name: String, _ value: String) throws(Failure) {
        switch name {
        case "--host": host = value
        case "--port":
            ports = []
            for port in value.split(separator: ",", omittingEmptySubsequences: false) {
                ports.append(try number(name, String(port), 1...65_535))
            }
        case "--connections": connections = try number(name, value, 1...1_000)
        case "--streams": streams = try number(name, value, 1...10_000)
        case "--count": count = try number(name, value, 1...100_000_000)
        case "--key":
            if value.isEmpty || value.utf8.count > 1_000 { throw Failure("--key wants 1 to 1000 bytes") }
            key = value
        case "--keys": keys = try number(name, value, 1...100_000_000)
        case "--puts": writesOfHundred = try number(name, value, 0...100)
        case "--value-bytes": valueBytes = try number(name, value, 0...16 << 20)
        case "--seed":
            guard let drawn = UInt64(value) else {
                throw Failure("--seed wants a number from 0 to \(UInt64.max), not \(value)")
            }
            seed = drawn
        case "--latencies": latencies = value
        case "--patience": patienceSeconds = try number(name, value, 1...3_600)
        case "--zookeeper":
            guard let operation = ZooKeeperRequest.Operation(rawValue: value) else {
                let all = ZooKeeperRequest.Operation.allCases.map(\.rawValue).joined(separator: ", ")
                throw Failure("--zookeeper wants one of \(all), not \(value)")
            }
            zooKeeper = operation
        case "--consul":
            guard let operation = ConsulConnection.Operation(rawValue: value) else {
                throw Failure("--consul wants put, get or consistent-get, not \(value)")
            }
            consul = operation
        case "--children": children = try number(name, value, 0...100_000_000)
        default: preconditionFailure("\(name) is listed and not set")
        }
    }

    private func number(_ name: String, _ value: String, _ allowed: ClosedRange<Int>) throws(Failure) -> Int {
        guard let number = Int(value), allowed.contains(number) else {
            throw Failure(
                "\(name) wants a number from \(allowed.lowerBound) to \(allowed.upperBound), not \(value)")
        }
        return number
    }
}

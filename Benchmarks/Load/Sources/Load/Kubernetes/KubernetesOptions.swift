/// The command line of `load kubernetes`.
struct KubernetesOptions {
    static let usage = """
        load kubernetes --port P[,P…] [options]: sends what kube-apiserver sends to an empty etcd cluster on 127.0.0.1.

          --port P[,P…]            client ports of the members, which receive the requests in turn
          --nodes N                number of node leases (100000)
          --pods N                 number of pods, of which a sixth is deleted at any time (10000)
          --lease-rate N           lease updates per second (13000)
          --pod-rate N             pod creations, updates and deletions per second (1000)
          --event-rate N           events created per second (200)
          --watchers N             watchers of each resource, one for each API server (1)
          --warm-up-ms N           time under load before the measurement begins (0)
          --duration-ms N          time of the measurement (600000)
          --compaction-ms N        time between compactions (300000)
          --list-ms N              time between lists (30000)
          --consistent-read-ms N   time between consistent reads from the watch cache of a resource (1000)
          --send-ms N              time between writes to the sockets; the wait counts as latency (1)
          --report-ms N            time between progress reports (10000)
          --patience-ms N          delay of a request or a watcher at which the server counts as overloaded (30000)

        Prints one JSON object on each line: the start of the measurement, progress reports, and the result. Overload is
        a result. A wrong response ends the run with exit code 1, and a wrong command line with exit code 2.

        """

    var ports: [Int] = []
    var nodes = 100_000
    var pods = 10_000
    var leaseRate = 13_000
    var podRate = 1_000
    var eventRate = 200
    var watchers = 1
    var warmUpMilliseconds = 0
    var durationMilliseconds = 600_000
    var compactionMilliseconds = 300_000
    var listMilliseconds = 30_000
    var consistentReadMilliseconds = 1_000
    var sendMilliseconds = 1
    var reportMilliseconds = 10_000
    var patienceMilliseconds = 30_000

    init(_ arguments: [String]) throws(Failure) {
        let day = 86_400_000
        let flags: [String: (WritableKeyPath<Self, Int>, ClosedRange<Int>)] = [
            "--nodes": (\.nodes, 1...10_000_000), "--pods": (\.pods, 1...10_000_000),
            "--lease-rate": (\.leaseRate, 1...10_000_000), "--pod-rate": (\.podRate, 1...1_000_000),
            "--event-rate": (\.eventRate, 1...1_000_000), "--watchers": (\.watchers, 1...50),
            "--warm-up-ms": (\.warmUpMilliseconds, 0...day),
            "--duration-ms": (\.durationMilliseconds, 1...day),
            "--compaction-ms": (\.compactionMilliseconds, 1...day),
            "--list-ms": (\.listMilliseconds, 1...day),
            "--consistent-read-ms": (\.consistentReadMilliseconds, 1...day),
            "--send-ms": (\.sendMilliseconds, 1...1_000), "--report-ms": (\.reportMilliseconds, 1...day),
            "--patience-ms": (\.patienceMilliseconds, 1...day),
        ]
        var rest = arguments[...]
        while let name = rest.popFirst() {
            guard name == "--port" || flags[name] != nil else {
                throw Failure("\(name) is not an option; `load kubernetes --help` lists them")
            }
            guard let text = rest.popFirst() else { throw Failure("\(name) needs a value") }
            if let (property, allowed) = flags[name] {
                self[keyPath: property] = try Self.number(text[...], of: name, in: allowed)
            } else {
                ports = try text.split(separator: ",").map { port throws(Failure) in
                    try Self.number(port, of: name, in: 1...65_535)
                }
            }
        }
        if ports.isEmpty { throw Failure("--port is missing") }
    }

    private static func number(_ text: Substring, of name: String, in allowed: ClosedRange<Int>)
        throws(Failure) -> Int
    {
        guard let number = Int(text), allowed.contains(number) else {
            throw Failure(
                "\(name) needs a number from \(allowed.lowerBound) to \(allowed.upperBound), not \(text)")
        }
        return number
    }
}

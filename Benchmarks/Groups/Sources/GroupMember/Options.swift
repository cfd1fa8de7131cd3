import Hosting

struct Options {
    static let usage = """
        usage: group-member --listen HOST:PORT --seeds HOST:PORT,… [--name NAME]
               [--order fifo|causal|sequencer|agreed] [--uniform] [--window N]
               [--members N] [--rate N] [--size BYTES] [--warm-up SECONDS] [--seconds N]
               [--state-dir DIRECTORY] [--record FILE [--state]] [--until TIME]
        """

    var name = ""
    var listen = HostAddress("127.0.0.1", 0)
    var seeds: [HostAddress] = []
    var order = MulticastOrder.fifo
    var isUniform = false
    /// Whether the members make a state of what is delivered; only where it writes down what it sees.
    var hasState = false
    /// Multicasts a second; as many as it takes when it is 0.
    var rate = 0.0
    /// Of each, in bytes.
    var size = 32
    /// How many the members are before anybody sends.
    var members = 1
    /// In seconds.
    var duration = 10.0
    var warmUp = 0.0
    /// When everybody stops, in seconds since 1970, instead of a duration; only where it writes down what it sees.
    var until: Double?
    var window = 1024
    /// Where it writes down what it sees; it is measured where this is empty.
    var record = ""
    var stateDirectory: String?

    init?(_ arguments: [String]) {
        var rest = arguments[...]
        while let flag = rest.popFirst() {
            if flag == "--uniform" || flag == "--state" {
                if flag == "--state" { hasState = true } else { isUniform = true }
                continue
            }
            guard let value = rest.popFirst() else { return nil }
            switch flag {
            case "--name": name = value
            case "--listen":
                guard let address = HostAddress(value) else { return nil }
                listen = address
            case "--seeds": seeds = value.split(separator: ",").compactMap { HostAddress(String($0)) }
            case "--order":
                guard let order = MulticastOrder(rawValue: value) else { return nil }
                self.order = order
            case "--rate": rate = Double(value) ?? 0
            case "--size": size = Int(value) ?? 0
            case "--members": members = Int(value) ?? 1
            case "--warm-up": warmUp = Double(value) ?? 0
            case "--seconds": duration = Double(value) ?? 0
            case "--until": until = Double(value)
            case "--window": window = Int(value) ?? 1024
            case "--state-dir": (stateDirectory, hasState) = (value, true)
            case "--record": record = value
            default: return nil
            }
        }
    }
}

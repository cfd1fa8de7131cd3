/// A line like `latency: 1, promise 2`: the time that a Paxos message takes if no line receives it.
struct PaxosLatency {
    /// The key nil stands for all kinds that the line does not name.
    private var times: [PaxosScript.Kind?: Double] = [:]

    static let assumption: String = """
        A message that no line receives takes its latency, or no time within a process, and arrives before a line \
        with the same time. A line without a time directly follows the previous line of its process, and such an \
        accept waits for a quorum of promises. A latency that is not given is 0, and so are all after a line \
        "---".
        """

    init(_ setting: Setting) throws {
        var words: ArraySlice<String> = setting.words[...]
        while let word = words.popFirst() {
            let kind = PaxosScript.Kind(rawValue: word.lowercased())
            guard let time = Double(kind == nil ? word : words.popFirst() ?? ""),
                (0...Double(RunLimits.number)).contains(time), times.updateValue(time, forKey: kind) == nil
            else {
                throw RunError(
                    setting.line,
                    "give each latency once, from 0 to \(RunLimits.number), like \"latency: 2\" or \"latency: promise 2, accept 1\""
                )
            }
        }
    }

    subscript(kind: PaxosScript.Kind) -> Double { times[kind] ?? times[nil] ?? 0 }
}

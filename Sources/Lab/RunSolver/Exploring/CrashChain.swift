/// Answers `explore: crashes`: the fewest crashes with which synchronous consensus disagrees.
///
/// All processes with the smallest input must crash in round 1, or everyone decides it. Every later round needs a crash too,
/// or everyone knows the same values. A chain that passes the smallest input along needs no more, so there is no search.
struct CrashChain {
    let names: [String]
    let inputs: [Int]
    let rounds: Int

    var answer: Solution.Answer {
        let question: String = "Fewest crashes that break agreement"
        let holders: [Int] = inputs.indices.filter { inputs[$0] == inputs.min() }
        let chain: [Int] = [holders[0]] + inputs.indices.filter { !holders.contains($0) }
        let count: Int = holders.count + rounds - 1
        let reason: String =
            "This keeps the inputs and replaces any typed crashes. All processes with the smallest input must crash in round 1, one more must crash in each later round, and two must survive."
        guard count + 2 <= names.count else { return .init(question, "impossible", reason) }
        let quoted: [String] = names.map(\.quotedIfNeeded)
        var lines: [String] = ["rounds: \(rounds)"] + zip(quoted, inputs).map { "\($0): input \($1)" }
        lines += holders.dropFirst().map { "\(quoted[$0]): crash in round 1" }
        for round in 1...rounds {
            lines.append(
                "\(quoted[chain[round - 1]]): crash in round \(round) after sending to \(quoted[chain[round]])"
            )
        }
        var answer = Solution.Answer(question, "\(count)", reason)
        answer.outcomes = [
            .init(
                title: "only \(names[chain[rounds]]) decides \(inputs[holders[0]])",
                run: lines.joined(separator: "\n"))
        ]
        return answer
    }
}

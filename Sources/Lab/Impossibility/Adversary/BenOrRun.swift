import Automata
import Consensus
import Simulation

/// A run of Ben-Or's consensus in which messages are delivered in the worst order that is found without knowing coins
/// that are still to be tossed, and processes crash.
package struct BenOrRun {
    private(set) var decisions: [Bool?]
    private(set) var crashed: [Bool]
    package private(set) var rounds: UInt32 = 0
    private(set) var deliveries = 0
    let inputs: [Bool]

    /// A message is put off at most so many times.
    private static let patience = 64
    private static let deliveryLimit = 2_000_000

    /// `crashes`: how many processes crash, at moments of the seed's choice; fewer than half.
    package init(processes count: Int, crashes: Int, seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let inputs = (0..<count).map { _ in random.coin() }
        self.inputs = inputs
        var (processes, sent) = ConsensusGroup.benOr(processes: count, crashes: (count - 1) / 2).start(inputs)
        var pending = sent.map { (envelope: $0, putOff: 0) }
        decisions = inputs.map { _ in nil }
        crashed = inputs.map { _ in false }
        let victims = random.shuffled(Array(0..<count)).prefix(crashes)
        let moments = victims.map { ($0, random.number(in: 0...20 * count)) }

        while !pending.isEmpty, deliveries < Self.deliveryLimit {
            for (victim, moment) in moments where moment == deliveries { crashed[victim] = true }
            let place = Self.choose(pending, processes, &random)
            let envelope = pending.remove(at: place).envelope
            deliveries += 1
            guard !crashed[envelope.to] else { continue }
            sent = processes[envelope.to].take(envelope).sent
            while processes[envelope.to].needsCoin {
                sent += processes[envelope.to].take(.requested(.coin(random.coin()))).sent
            }
            pending += sent.map { ($0, 0) }
            decisions[envelope.to] = processes[envelope.to].decision
            rounds = max(rounds, processes[envelope.to].round)
        }
    }

    /// Everybody who has not crashed has decided.
    package var isDecided: Bool { zip(decisions, crashed).allSatisfy { $0 != nil || $1 } }

    /// All decisions are the same, also of those that crashed later, and somebody's input.
    package var isSafe: Bool {
        let decided = Set(decisions.compactMap { $0 })
        return decided.count <= 1 && decided.isSubset(of: inputs)
    }

    /// Of a few messages, one that does not make its receiver decide; each that is passed over for that is put off.
    private static func choose(
        _ pending: [(envelope: Envelope<BenOr.Message>, putOff: Int)], _ processes: [BenOr],
        _ random: inout SeededRandom
    ) -> Int {
        if let impatient = pending.firstIndex(where: { $0.putOff >= patience }) { return impatient }
        for _ in 0..<8 {
            let place = random.number(in: 0...pending.count - 1)
            let envelope = pending[place].envelope
            var process = processes[envelope.to]
            _ = process.take(envelope)
            if process.decision == nil || processes[envelope.to].decision != nil { return place }
        }
        return random.number(in: 0...pending.count - 1)
    }
}

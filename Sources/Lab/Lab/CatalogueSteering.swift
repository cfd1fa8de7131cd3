import Exploration
import Models
import SpaceTime

extension SteeredModel {
    /// A model of the catalogue.
    ///
    /// - Parameters:
    ///   - parameters: as typed, by name.
    ///   - steps: the choices so far, such as `0.3.1`.
    ///
    /// Throws a sentence for whoever typed it.
    package init(_ name: String, _ parameters: [String: String], steps: String) throws {
        let run = try ModelCatalogue.model(name, typed: parameters).steer()
        let words = parameters.sorted { $0.key < $1.key }.map { name, value in
            value == "yes" ? " --\(name)" : " --\(name) \(value)"
        }
        var subject = Subject(
            name: name, title: ModelCatalogue[name]?.summary ?? name,
            command: "synod lab steer \(name)" + words.joined())
        subject.isInLab = true
        subject.notes.concepts = Self.concepts(of: name)
        if name.hasSuffix("paxos") { subject.notes.phases = .paxos }
        // The vector clock would be taken for the timestamp of a multicast.
        subject.notes.hasOwnTimestamps = ["causal-order", "multicast"].contains(name)
        try self.init(subject, from: run, steps: steps)
    }

    private static func concepts(of model: String) -> [RunNotes.Concept] {
        switch model {
        case "paxos": [.quorums, .impossibility]
        case "lamport-paxos", "lamport-voting", "actor-paxos", "abd-register": [.quorums]
        case "chandy-lamport", "lai-yang": .snapshots
        case "ben-or": [.impossibility]
        case "causal-order": [.timestamps]
        case "multicast": [.reliableMulticast, .totalOrder]
        case "gossip": [.gossip]
        default: [.safetyAndLiveness]
        }
    }
}

extension NarratedRun: Previewing, Annotating {
    package var changes: [Int: [String]] { (shown as? any Previewing)?.changes ?? [:] }
}

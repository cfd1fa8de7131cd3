import Foundation
import Hosting

// An entry is `KEY TIME VALUE`. The later entry for a key stays, so an entry may come twice.
var map: [Substring: Substring] = [:]
func put(_ entries: Payload, into map: inout [Substring: Substring]) {
    for entry in "\(entries)".split(separator: "\n") {
        let key = entry.prefix { $0 != " " }
        map[key] = max(map[key] ?? "", entry)
    }
}

let addresses = CommandLine.arguments.dropFirst().compactMap { HostAddress($0) }
let group = try await Group.join(
    "map", at: addresses.first ?? "127.0.0.1:0", seeds: Array(addresses.dropFirst()), hasState: true)
Task.detached {
    while let words = readLine()?.split(separator: " ", maxSplits: 1) {
        let time = Int(Date().timeIntervalSince1970 * 1000)
        if words.count == 2 { try await group.multicast(Payload("\(words[0]) \(time) \(words[1])")) }
        if words.isEmpty {
            await MainActor.run { print("map: \(map.values.sorted().joined(separator: ", "))") }
        }
    }
    await group.leave()
}
for await news in group.news {
    switch news {
    case .event(.installed(let view, as: _)): print("-- \(view.members.count) take part")
    case .event(.delivered(_, let entry)): put(entry, into: &map)
    case .event(.stateWanted(let question)): question.answer(Payload(map.values.joined(separator: "\n")))
    case .event(.state(let state)):
        map = [:]
        put(state, into: &map)
    case .yielded(let merge):
        let theirs = Set("\(merge.state ?? Payload(""))".split(separator: "\n"))
        for entry in map.values where !theirs.contains(entry) { try merge.multicast(Payload(String(entry))) }
    default: break
    }
}

import Automata
import Coordination
import Paxos

/// The replicated record of which members understand which command versions, like etcd's cluster version.
///
/// It is stored as `ClusterSettings.Key.commandVersions`, which release 0.5 keeps without reading it.
struct VersionRecord: Hashable, Sendable {
    let commands: CommandVersions
    /// In ascending order.
    let members: [ProcessID]

    func lists(_ member: ProcessID, version: UInt8, space: SpaceID) -> Bool {
        members.contains(member) && commands.understands(version: version, of: space)
    }

    /// The encoded versions and the member IDs, as two lists of decimal numbers, such as `1,4,5;11,12,13`.
    var text: String {
        [commands.encoded.map { "\($0)" }, members.map { "\($0.rawValue)" }]
            .map { $0.joined(separator: ",") }.joined(separator: ";")
    }
}

extension VersionRecord {
    /// Nil if there is no record, or if the text is not one.
    init?(text: String?) {
        guard let lists: [Substring] = text?.split(separator: ";"), lists.count == 2 else { return nil }
        let bytes: [UInt8] = lists[0].split(separator: ",").compactMap { UInt8($0) }
        guard let commands = try? bytes.withUnsafeBytes({ try CommandVersions(decoding: $0) }) else {
            return nil
        }
        let ids: [UInt64] = lists[1].split(separator: ",").compactMap { UInt64($0) }
        self.init(commands: commands, members: ids.map { ProcessID($0) })
    }
}

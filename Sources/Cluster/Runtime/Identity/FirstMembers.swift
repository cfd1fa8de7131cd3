import Automata
import TextForms
import WriteAheadLog

/// What a member was told about its cluster when its data directory was made. From then on this counts and not what
/// the flags say, which an operator may have changed or left out since.
///
/// It is a small file of text, so that a person can tell directories apart; blanks and what is not printable stand
/// as `%` and two digits.
struct FirstMembers: Hashable, Sendable {
    static let fileName = "members"

    /// Whether the member was to join a cluster that existed.
    var isJoining: Bool
    var members: [Identity.Member]
    /// What tells the backup that the cluster begins with from every other; nil where it begins with nothing.
    var origin: UInt64?

    func encoded() -> [UInt8] {
        var text = "synod first members\nstate \(isJoining ? "existing" : "new")\n"
        if let origin { text += "origin \(hex(origin))\n" }
        for member in members {
            let words = [member.name] + member.peerURLs
            text += "\(member.isLearner ? "learner" : "member") \(hex(member.id.rawValue)) "
            text += words.map { Self.wordEncoding.encode($0) }.joined(separator: " ") + "\n"
        }
        return Array("\(text)check \(hex(UInt64(CRC32C.check(Array(text.utf8)))))\n".utf8)
    }

    /// Throws `DataDirectoryError.damaged` unless the bytes are exactly what `encoded` made.
    init(decoding bytes: [UInt8], path: String) throws {
        let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n")
        isJoining = lines.count > 1 && lines[1] == "state existing"
        members = []
        for line in lines.dropFirst(2).dropLast() {
            let words = line.split(separator: " ", omittingEmptySubsequences: false)
            if words.count == 2, words[0] == "origin" { origin = UInt64(words[1], radix: 16) }
            guard words.count >= 3, let id = UInt64(words[1], radix: 16) else { continue }
            members.append(
                .init(
                    id: ProcessID(id), name: PercentEncoding.decode(words[2]),
                    peerURLs: words.dropFirst(3).map { PercentEncoding.decode($0) },
                    isLearner: words[0] == "learner"))
        }
        guard bytes == encoded() else {
            throw DataDirectoryError(
                .damaged,
                """
                \(path), which lists the cluster's initial members, is damaged. Copy it from a backup of \
                this directory, or delete only this file and start the member with its original --initial-* \
                flags
                """)
        }
    }

    init(isJoining: Bool, members: [Identity.Member], origin: UInt64? = nil) {
        self.isJoining = isJoining
        self.members = members
        self.origin = origin
    }

    private static let wordEncoding = PercentEncoding(printableExcept: " %", lowercase: true)
}

import Automata
import GroupCommunication
import Multicast
import TextForms

/// What the members of a real group have written down, each in a file of its own:
///
///     is NAME                      this process has that name from here on
///     view NUMBER NAME…            it installs that view
///     delivers SENDER NUMBER WHAT  the sender's multicast of that number in the view, with this text
///     sends WHAT                   it is about to multicast that, which nobody else does
///     excluded                     the others went on without it
///     yields, lost FIRST LAST      it has come into another group, which lacks these of its multicasts
///     ends                         it is there when the run ends
///
/// A group that is founded again, or beside another, has views of its own, and so a history of its own. A
/// member that comes back under another name multicasts again what the group lacks, so a text is delivered as
/// one multicast under each name at most.
package struct RecordedGroup {
    package struct Fault: Error, CustomStringConvertible {
        package let description: String
    }

    private struct Sending: Hashable {
        let text: Substring
        let sender: ProcessID
    }

    /// Where a process was when it handed in a text, and how much it had delivered there.
    private struct Moment {
        let process: ProcessID?
        let view: UInt64
        let delivered: Int
        /// The `sends` lines of one file are those of one application, in its order.
        let file: Int
        let line: Int
    }

    private(set) var histories: [GroupHistory] = []
    package private(set) var deliveries = 0
    private var processes: [GroupHistory.Process] = []
    private var names: [Sending: GroupHistory.Name] = [:]
    private var sent: [Substring: Moment] = [:]
    /// Names a text that no member delivered, although its sender lived to the end and was told of no loss.
    private var silentLoss: String?
    /// For each process under each of its names: the texts that it delivers, with their senders.
    private var deliveredTexts: [[Sending]] = []
    private var filesRead: Int = 0

    package var processCount: Int { histories.flatMap(\.processes).count }
    package var viewCount: Int { Set(histories.flatMap(\.processes).flatMap { $0.log.map(\.view) }).count }
    package var multicasts: Int { Set(names.keys.map(\.text)).count }

    package init(_ kind: GroupKind, files: [(name: String, text: String)]) throws(Fault) {
        var owed: [Substring] = []
        for file in files { owed += try read(file) }
        let texts = Set(names.keys.map(\.text))
        silentLoss = owed.first { !texts.contains($0) }.map {
            "nobody delivers \($0), and its sender is not told"
        }
        histories = lineages.map { processes in
            var history = GroupHistory(kind: kind, processes: processes)
            let members = Set(processes.flatMap { $0.log.flatMap(\.view.members) })
            for (sending, name) in names where members.contains(sending.sender) {
                guard let moment = sent[sending.text] else { continue }
                // Every multicast of the view before is delivered.
                let isAtOnce = moment.process == sending.sender && moment.view == name.view
                history.causes[name] = isAtOnce ? moment.delivered : 0
            }
            return history
        }
    }

    /// Nil when every promise was kept, and those who are there in the end are one group.
    package var violation: String? {
        if let broken = histories.lazy.compactMap(\.violation).first ?? silentLoss ?? reordering {
            return broken
        }
        let living = histories.filter { $0.processes.contains(where: \.isMember) }
        guard living.count < 2 else { return "there are \(living.count) groups in the end" }
        return living.first?.unfinished(lonely: nil)
    }

    /// FIFO order by the order of the sends. The numbers of deliveries cannot show it, as the group assigns them.
    private var reordering: String? {
        for texts in deliveredTexts {
            // A sender that rejoins sends some of its texts again, under its new name.
            var last: [[UInt64]: (text: Substring, line: Int)] = [:]
            for sending in texts {
                guard let moment = sent[sending.text] else { continue }
                let stream: [UInt64] = [UInt64(moment.file), sending.sender.rawValue]
                if let before = last.updateValue((sending.text, moment.line), forKey: stream),
                    before.line > moment.line
                {
                    return "\(sending.text) was sent before \(before.text), but is delivered after it"
                }
            }
        }
        return nil
    }

    /// Processes that have been in views together, directly or by way of others.
    private var lineages: [[GroupHistory.Process]] {
        var parts: [(names: Set<ProcessID>, processes: [GroupHistory.Process])] = []
        for process in processes {
            var part = (
                names: Set(process.log.flatMap(\.view.members) + [process.name]), processes: [process]
            )
            for other in parts where !other.names.isDisjoint(with: part.names) {
                part = (part.names.union(other.names), other.processes + part.processes)
            }
            parts = parts.filter { $0.names.isDisjoint(with: part.names) } + [part]
        }
        return parts.map(\.processes)
    }

    /// Returns the texts that must have been delivered.
    private mutating func read(_ file: (name: String, text: String)) throws(Fault) -> [Substring] {
        var process: GroupHistory.Process?
        var (texts, lost, hasEnded) = ([Substring](), [(UInt64, UInt64)](), false)
        func end(as reason: GroupMember.Reason? = nil, isCrashed: Bool = false) {
            process?.hasStopped = reason
            process?.isCrashed = isCrashed
            if let process { processes.append(process) }
            process = nil
        }
        let lines = file.text.split(separator: "\n")
        filesRead += 1
        for (number, line) in lines.enumerated() {
            let words = line.split(separator: " ")
            let numbers = words.dropFirst().compactMap { UInt64($0) }
            switch (words.first, numbers.count) {
            case ("is", 1):
                end(isCrashed: true)
                process = .init(name: ProcessID(numbers[0]))
                deliveredTexts.append([])
            case ("view", 2...) where process != nil:
                let members = numbers.dropFirst().map { ProcessID($0) }
                process?.log.append((View(number: numbers[0], members: members), []))
            case ("delivers", 2...) where words.count == 4 && process?.log.isEmpty == false:
                let id = MulticastID(sender: ProcessID(numbers[0]), number: numbers[1])
                let last = (process?.log.count ?? 1) - 1
                process?.log[last].delivered.append(id)
                deliveries += 1
                deliveredTexts[deliveredTexts.count - 1].append(Sending(text: words[3], sender: id.sender))
                let name = GroupHistory.Name(view: process?.log[last].view.number ?? 0, id: id)
                guard
                    names.updateValue(name, forKey: Sending(text: words[3], sender: id.sender)) ?? name
                        == name
                else {
                    throw Fault(description: "\(words[3]) is delivered as \(id), and otherwise elsewhere")
                }
            case ("sends", _) where words.count == 2:
                texts.append(words[1])
                sent[words[1]] = Moment(
                    process: process?.name, view: process?.log.last?.view.number ?? 0,
                    delivered: process?.log.last?.delivered.count ?? 0, file: filesRead, line: number)
            case ("excluded", 0): end(as: .excluded)
            case ("yields", 0): break
            case ("lost", 2): lost.append((numbers[0], numbers[1]))
            case ("ends", 0):
                hasEnded = true
                end()
            // The last line of a process that was killed.
            case _ where !file.text.hasSuffix("\n") && number + 1 == lines.count: break
            default: throw Fault(description: "\(file.name):\(number + 1): \(line)")
            }
        }
        end(isCrashed: true)
        guard hasEnded else { return [] }
        return zip(UInt64(1)..., texts).filter { number, _ in
            !lost.contains { $0.0 <= number && number <= $0.1 }
        }
        .map(\.1)
    }
}

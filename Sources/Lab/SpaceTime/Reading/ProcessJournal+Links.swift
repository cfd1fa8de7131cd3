import TextForms

/// What journals say of each other. None of it can be refused: a process that is killed loses its last lines,
/// and whoever looks may have the journals of some only.
extension [ProcessJournal] {
    /// Lets a message be sent to the name of a process as well, and remarks on every end of a message that
    /// has no other.
    mutating func linkMessages(_ remarks: inout Remarks) {
        var lanes: [String: Int] = [:]
        for (lane, journal) in enumerated() { for alias in journal.aliases { lanes[alias] = lane } }
        for lane in indices where lanes[self[lane].name] == nil {
            lanes[self[lane].name] = lane
            self[lane].aliases.append(self[lane].name)
        }
        var senders: [String: [(lane: Int, place: Int)]] = [:]
        var strangers: [(name: String, first: Origin, count: Int)] = []
        for (lane, journal) in enumerated() {
            for (place, event) in journal.events.enumerated() {
                if let message = event.sent.first?.message {
                    senders[message, default: []].append((lane, place))
                }
                for sending in event.sent where lanes[sending.receiver] == nil {
                    if let known = strangers.firstIndex(where: { $0.name == sending.receiver }) {
                        strangers[known].count += 1
                    } else {
                        strangers.append((sending.receiver, event.origin, 1))
                    }
                }
            }
        }
        for (name, first, count) in strangers {
            remarks.add(
                .unknownReceiver, at: first,
                "\(name) has no journal, so \(count == 1 ? "the message to it is" : "\(count) messages to it are") not drawn"
                    + NearestName.hint(name, in: lanes.keys.sorted()))
        }
        for lane in indices {
            for event in self[lane].events {
                for message in event.received {
                    link(message, to: lane, at: event.origin, senders[message] ?? [], lanes, &remarks)
                }
            }
        }
    }

    private mutating func link(
        _ message: String, to lane: Int, at origin: Origin, _ senders: [(lane: Int, place: Int)],
        _ lanes: [String: Int], _ remarks: inout Remarks
    ) {
        let name = self[lane].name
        guard let first = senders.first else {
            return remarks.add(
                .unknownMessage, at: origin,
                "\(name) receives \(message), which no journal sends, so it is not drawn")
        }
        let isAddressed = senders.contains {
            self[$0.lane].events[$0.place].sent.contains { lanes[$0.receiver] == lane }
        }
        guard !isAddressed else { return }
        let sender = self[first.lane].events[first.place]
        remarks.add(
            .notAddressed, at: origin,
            "\(name) receives \(message), and is not in the \"to\" of \(sender.origin.named(from: origin)); it is drawn all the same"
        )
        self[first.lane].events[first.place].sent.append(
            ProcessJournal.Sending(
                message: message, receiver: self[lane].aliases[0], label: sender.sent[0].label))
    }

    /// Remarks on snapshots that lack their beginning or their end.
    func checkSnapshots(_ remarks: inout Remarks) {
        let events = flatMap(\.events)
        let (recorded, completed) = (Set(events.compactMap(\.cut)), Set(events.compactMap(\.completed)))
        var told: Set<String> = []
        for event in events {
            if let cut = event.cut, !completed.contains(cut), told.insert(cut).inserted {
                remarks.add(
                    .snapshot, at: event.origin,
                    "no event has \"completed\": \"\(cut)\", so its cut is not drawn")
            }
            if let cut = event.completed, !recorded.contains(cut) {
                remarks.add(
                    .snapshot, at: event.origin,
                    "a snapshot is completed, and no event has \"cut\": \"\(cut)\"")
            }
        }
    }
}

import Automata

/// Orders the snapshots in the state directories of one program.
package struct SnapshotNumber: Hashable, Comparable, Sendable {
    /// Chosen at random at the program's first start. It tells programs of one name apart, and is never zero in a directory.
    package var origin: UInt64
    /// How often the program had been rolled back.
    package let generation: UInt64
    /// The sum of the number of times that each process had recorded its state since.
    package let clock: UInt64

    package init(origin: UInt64, generation: UInt64, clock: UInt64) {
        (self.origin, self.generation, self.clock) = (origin, generation, clock)
    }

    package static func < (a: Self, b: Self) -> Bool { (a.generation, a.clock) < (b.generation, b.clock) }
}

/// The state of a process's application and of its channels, at one moment.
package struct ProcessRecord: Hashable, Sendable {
    /// One run of a process within a timeline. Two runs with the same count have resumed from the same record.
    struct Run: Hashable, Sendable {
        var count: UInt64 = 0
        var nonce: UInt64 = 0
    }

    /// Both directions between this process and another.
    struct Channel: Hashable, Sendable {
        let name: String
        var received: UInt64 = 0
        var acknowledged: UInt64 = 0
        /// The messages after `acknowledged`.
        var retained = FIFO<Payload>()
        var retainedBytes: Int = 0
        /// The latest that the other process has announced.
        var run = Run()

        var sent: UInt64 { acknowledged + UInt64(retained.count) }

        /// Includes an allowance for each message, so that empty ones count too.
        private static func bytes(_ payload: Payload) -> Int { payload.count + 32 }

        mutating func retain(_ payload: Payload) {
            retained.append(payload)
            retainedBytes += Self.bytes(payload)
        }

        mutating func acknowledge(_ number: UInt64) {
            while acknowledged < number, let payload = retained.popFirst() {
                (acknowledged, retainedBytes) = (acknowledged + 1, retainedBytes - Self.bytes(payload))
            }
        }
    }

    /// Identifies the rollback from which the state descends: its generation, and 32 random bits. States of different
    /// timelines do not fit together. It is zero for a process that has started without a state.
    package var timeline: UInt64
    package let origin: UInt64
    package var clock: UInt64 = 0
    var run = Run()
    package var state: Payload
    var channels: [Channel] = []

    /// - Parameter inTransit: the messages that this process has sent, and that have not been received.
    package init(
        origin: UInt64, timeline: UInt64, state: Payload,
        inTransit: [(receiver: String, payload: Payload)] = []
    ) {
        (self.origin, self.timeline, self.state) = (origin, timeline, state)
        for (receiver, payload) in inTransit {
            let place: Int = place(of: receiver)
            channels[place].retain(payload)
        }
    }

    package var generation: UInt64 { timeline >> 32 }

    mutating func place(of name: String) -> Int {
        if let place = channels.firstIndex(where: { $0.name == name }) { return place }
        channels.append(Channel(name: name))
        return channels.count - 1
    }

    /// The state of the channel from this process to another, if both records belong to one consistent cut.
    package func inTransit(from own: String, to name: String, whose record: ProcessRecord) -> [Payload] {
        guard var channel = channels.first(where: { $0.name == name }) else { return [] }
        channel.acknowledge(record.channels.first { $0.name == own }?.received ?? 0)
        return (0..<channel.retained.count).map { channel.retained[$0] }
    }
}

// This encoding is stored in state directories, so every later release must read it.
extension ProcessRecord: WireForm {
    package func append(to form: inout ByteForm) {
        for word in [origin, run.count, run.nonce, timeline] { form.append(word) }
        form.append(clock)
        form.append(state)
        form.append(channels) { form, channel in
            form.append(Payload(channel.name))
            form.append(channel.received)
            for word in [channel.acknowledged, channel.run.count, channel.run.nonce] { form.append(word) }
            form.append(Array(0..<channel.retained.count)) { $0.append(channel.retained[$1]) }
        }
    }

    package init(from reader: inout ByteFormReader) throws {
        (origin, run) = (try reader.word(), Run(count: try reader.word(), nonce: try reader.word()))
        (timeline, clock, state) = (try reader.word(), try reader.word(), try reader.payload())
        channels = try reader.list { reader in
            var channel = Channel(
                name: "\(try reader.payload())", received: try reader.word(), acknowledged: try reader.word())
            channel.run = Run(count: try reader.word(), nonce: try reader.word())
            for payload in try reader.list({ try $0.payload() }) { channel.retain(payload) }
            return channel
        }
    }
}

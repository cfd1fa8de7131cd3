import Synchronization
import Testing

@testable import Hosting

private struct Large: QueuedEvent { let bytes: Int }

@Suite("What waits for an application") struct EventQueueTests {
    @Test("there is room again whoever takes what filled it: one that comes for it, or one that waited")
    func room() async {
        let drained = Atomic(0)
        let queue = EventQueue<Large> { drained.add(1, ordering: .relaxed) }
        for isWaiting in [false, true] {
            let reading = isWaiting ? Task { await queue.next().count } : nil
            if isWaiting { while !queue.hasReader { await Task.yield() } }
            #expect(!queue.add(Large(bytes: 30 << 20)))
            queue.wake()
            let count = if let reading { await reading.value } else { await queue.next().count }
            #expect(count == 1 && drained.exchange(0, ordering: .relaxed) == 1)
        }
        queue.end()
        #expect(await queue.next().isEmpty)
    }

    @Test("who stops reading leaves the rest to the next, also of deliveries that came together")
    func rest() async {
        let queue = EventQueue<QueuedNews>()
        let sender = ProcessID(5)
        queue.add(.news(.lacksState))
        queue.add(.news(.event(.waits(true))))
        for first in [1, 4] as [UInt64] {
            let payloads = PackedPayloads((first..<first + 3).map { Payload("\($0)") })
            queue.add(
                .deliveries(.init(first: MulticastID(sender: sender, number: first), payloads)))
        }
        queue.end()
        var events: [GroupEvent] = []
        for count in [1, 1, 2, 3, 9] {
            var left = count
            for await event in GroupEvents(queue: queue, tenancy: Tenancy {}) {
                events.append(event)
                left -= 1
                if left == 0 { break }
            }
        }
        let deliveries = (1...6).map {
            GroupEvent.delivered(MulticastID(sender: sender, number: $0), Payload("\($0)"))
        }
        #expect(events == [.waits(true)] + deliveries)
    }

    @Test("a reader that is cancelled ends, and the next has what comes")
    func cancellation() async {
        let queue = EventQueue<Large>()
        let first = Task { await queue.next().count }
        while !queue.hasReader { await Task.yield() }
        first.cancel()
        #expect(await first.value == 0)
        let second = Task { await queue.next().count }
        queue.add(Large(bytes: 1))
        queue.wake()
        #expect(await second.value == 1)
        let third = Task {
            while !Task.isCancelled { await Task.yield() }
            return await queue.next().count
        }
        third.cancel()
        #expect(await third.value == 0)
    }

    @Test("a reader takes many small ones at once, and of large ones no more than it must")
    func batches() async {
        let queue = EventQueue<Large>()
        for bytes in [1, 2, 3, 1 << 20, 4, 5] { queue.add(Large(bytes: bytes)) }
        #expect(await queue.next().map(\.bytes) == [1, 2, 3, 1 << 20])
        #expect(await queue.next().map(\.bytes) == [4, 5])
    }
}

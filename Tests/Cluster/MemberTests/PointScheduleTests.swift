import Automata
import Testing

@testable import Member

@Suite("When a durable point is due") struct PointScheduleTests {
    private func isDue(storeMiB: Int, after span: TimeSpan, entries: Int = 1, writtenMiB: Int = 0) -> Bool {
        let start = Instant(nanoseconds: 0)
        var point = DurablePoint(now: start)
        point.note(entries: entries)
        let store = StoreReading(
            bytesInUse: storeMiB << 20, bytesWrittenSincePoint: writtenMiB << 20, isSpaceLow: false)
        return point.isDue(at: start + span, entryLimit: 1_000, store)
    }

    @Test(
        "a large store waits for more time and more entries",
        arguments: [(0, 1), (511, 1), (512, 2), (1_100, 4), (1_536, 6), (100_000, 6)])
    func stretched(storeMiB: Int, times: Int) {
        let interval = TimeSpan.seconds(UInt64(5 * times))
        #expect(!isDue(storeMiB: storeMiB, after: interval))
        #expect(isDue(storeMiB: storeMiB, after: interval + .milliseconds(1)))
        #expect(!isDue(storeMiB: storeMiB, after: .seconds(1), entries: 1_000 * times - 1))
        #expect(isDue(storeMiB: storeMiB, after: .seconds(1), entries: 1_000 * times))
    }

    @Test(
        "a store keeps an eighth of its size in memory, from 12 to 160 MiB",
        arguments: [(0, 12), (400, 50), (100_000, 160)])
    func memory(storeMiB: Int, limitMiB: Int) {
        #expect(!isDue(storeMiB: storeMiB, after: .seconds(1), writtenMiB: limitMiB - 1))
        #expect(isDue(storeMiB: storeMiB, after: .seconds(1), writtenMiB: limitMiB))
        #expect(!isDue(storeMiB: storeMiB, after: .milliseconds(100), writtenMiB: limitMiB))
    }

    @Test("a dropped backlog keeps its pages until the end of a flush that began after the drop")
    func droppedBacklog() {
        var point = DurablePoint(now: .zero)
        point.note(backlogBytes: 900)
        point.begin(at: .zero)
        point.note(backlogBytes: 0)
        point.end()
        #expect(point.retainedBacklogBytes == 900)
        point.begin(at: .zero)
        point.note(backlogBytes: 20)
        #expect(point.retainedBacklogBytes == 900)
        point.end()
        #expect(point.retainedBacklogBytes == 20)
    }

    @Test("a new configuration is flushed at once, even by a large store and during another flush")
    func configuration() {
        let store = StoreReading(bytesInUse: 8 << 30, bytesWrittenSincePoint: 0, isSpaceLow: false)
        var point = DurablePoint(now: .zero)
        point.begin(at: .zero)
        point.note(entries: 1)
        point.noteConfiguration()
        point.end()
        #expect(point.isDue(at: .zero + .seconds(1), entryLimit: 1_000, store))
        point.begin(at: .zero + .seconds(1))
        point.end()
        point.note(entries: 1)
        #expect(!point.isDue(at: .zero + .seconds(2), entryLimit: 1_000, store))
    }
}

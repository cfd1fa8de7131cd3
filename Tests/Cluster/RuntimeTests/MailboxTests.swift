import Automata
import Glibc
import Synchronization
import Testing

@testable import Runtime

@Suite("Mailbox")
struct MailboxTests {
    @Test("nothing is lost, repeated or put out of order between many producers and the consumer")
    func order() {
        let mailbox = Mailbox<(Int, Int)>(capacity: .max)
        let producers = (0..<4).map { producer in
            DedicatedThread(name: "producer") {
                for number in 0..<5000 {
                    if number % 3 == 0 {
                        mailbox.send((producer, number))
                    } else {
                        _ = mailbox.offer((producer, number))
                    }
                }
            }
        }
        var next = [0, 0, 0, 0]
        var batch: [(Int, Int)] = []
        while next.reduce(0, +) < 20_000 {
            mailbox.take(into: &batch, until: nil)
            for (producer, number) in batch {
                #expect(number == next[producer])
                next[producer] += 1
            }
        }
        for producer in producers { producer.join() }
    }

    @Test("a full mailbox refuses what is offered and takes what is sent")
    func capacity() {
        let mailbox = Mailbox<Int>(capacity: 2)
        #expect(mailbox.offer(1))
        #expect(mailbox.offer(2))
        #expect(!mailbox.offer(3))
        mailbox.send(4)
        var batch: [Int] = []
        mailbox.take(into: &batch, until: nil)
        #expect(batch == [1, 2, 4])
    }

    @Test("waiting ends at the deadline")
    func deadline() {
        let mailbox = Mailbox<Int>(capacity: 2)
        var batch = [1]
        mailbox.take(into: &batch, until: MonotonicClock.now() + .milliseconds(5))
        #expect(batch.isEmpty)
    }

    /// What the consumer and its visitors share: no two of them at once, and nothing of one producer out of order.
    private final class Desk: @unchecked Sendable {
        var next = [0, 0, 0, 0]
        var isTaken = false
        var errors = 0

        func work(_ messages: [(Int, Int)]) {
            if isTaken { errors += 1 }
            isTaken = true
            for (producer, number) in messages {
                if next[producer] != number { errors += 1 }
                next[producer] += 1
            }
            isTaken = false
        }

        var isDone: Bool { next.reduce(0, +) == 20_000 }
    }

    @Test("a producer in the consumer's place is alone there, and nothing is lost or overtaken")
    func visits() {
        let mailbox = Mailbox<(Int, Int)>(capacity: .max)
        let desk = Desk()
        let consumer = DedicatedThread(name: "consumer") {
            mailbox.allowVisits { message in
                desk.work([message])
                return desk.isDone ? .zero : MonotonicClock.now() + .milliseconds(1)
            }
            var batch: [(Int, Int)] = []
            while !desk.isDone {
                mailbox.take(into: &batch, until: MonotonicClock.now() + .milliseconds(1))
                desk.work(batch)
            }
            mailbox.close(into: &batch)
        }
        let producers = (0..<4).map { producer in
            DedicatedThread(name: "producer") {
                for number in 0..<5000 {
                    mailbox.bring((producer, number), mayBeLost: false)
                    if number % 50 == 0 { sched_yield() }
                }
            }
        }
        for producer in producers { producer.join() }
        consumer.join()
        #expect(desk.errors == 0)
        #expect(desk.next == [5000, 5000, 5000, 5000])
        #expect(!mailbox.bring((0, 0)), "a closed mailbox takes nothing, and nobody is let in")
    }

    @Test("a consumer wakes for what a visit has left it to do, and for what was sent meanwhile")
    func visitsWake() {
        let far = Instant.zero + .seconds(1 << 30)
        let mailbox = Mailbox<Int>(capacity: .max)
        let visited = Mutex<Int?>(nil)
        let taken = Mailbox<[Int]>(capacity: .max)
        let consumer = DedicatedThread(name: "consumer") {
            mailbox.allowVisits { message in
                visited.withLock { $0 = message }
                if message == 3 { mailbox.send(4) }
                return message == 0 ? .zero : far
            }
            var batch: [Int] = []
            while batch.last != -1 {
                mailbox.take(into: &batch, until: far)
                taken.send(batch)
            }
        }
        /// While the consumer is awake it takes what comes itself.
        func visit(with message: Int) {
            while visited.withLock({ $0 }) != message {
                mailbox.bring(message)
                usleep(1000)
            }
        }
        func isTaken(_ wanted: [Int]) -> Bool {
            var batches: [[Int]] = []
            let end = MonotonicClock.now() + .seconds(20)
            while !batches.contains(wanted), MonotonicClock.now() < end {
                taken.take(into: &batches, until: end)
            }
            return batches.contains(wanted)
        }
        visit(with: 0)
        #expect(isTaken([]))
        visit(with: 3)
        #expect(isTaken([4]))
        mailbox.send(-1)
        consumer.join()
    }
}

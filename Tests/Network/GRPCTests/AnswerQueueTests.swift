import Testing

@testable import GRPC

@Suite struct AnswerQueueTests {
    @Test("a long backlog keeps its order, is not one block of memory, and forgets the pieces that have left")
    func backlog() {
        var queue = AnswerQueue()
        var output = ByteQueue()
        let size = 64 << 10
        var (sent, taken) = (0, 0)
        func send(to queue: inout AnswerQueue) {
            queue.append(byteCount: size) {
                $0.initializeMemory(as: UInt8.self, repeating: UInt8(sent % 251))
            }
            sent += 1
        }
        for _ in 0..<48 { send(to: &queue) }
        let pieces = queue.pieceCount
        #expect(pieces == 32)
        for _ in 0..<500 {
            send(to: &queue)
            queue.move(size, to: &output)
            let (first, last) = (output.bytes[0], output.bytes[size - 1])
            #expect(first == UInt8(taken % 251) && last == first)
            output.removeFirst(size)
            taken += 1
        }
        let (count, kept) = (queue.count, queue.pieceCount)
        #expect(count == 48 * size && kept <= 2 * 48)
    }
}

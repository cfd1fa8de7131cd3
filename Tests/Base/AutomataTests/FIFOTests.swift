import Automata
import Testing

@Suite("First in, first out") struct FIFOTests {
    @Test("what leaves is what came first, however many come and go, and can be reached and changed before")
    func likeAnArray() {
        var (queue, array) = (FIFO<Int>(), [Int]())
        for round in 0..<400 {
            for number in 0..<round % 7 {
                queue.append(round * 10 + number)
                array.append(round * 10 + number)
            }
            for _ in 0..<round % 5 {
                #expect(queue.popFirst() == (array.isEmpty ? nil : array.removeFirst()))
            }
            if !array.isEmpty {
                queue.change(array.count / 2) { $0 += 1 }
                array[array.count / 2] += 1
            }
            #expect(
                queue.count == array.count && queue.first == array.first && queue.isEmpty == array.isEmpty)
            #expect(array.indices.allSatisfy { queue[$0] == array[$0] })
        }
        var same = FIFO<Int>()
        for element in array { same.append(element) }
        #expect(same == queue && same.hashValue == queue.hashValue)
    }
}

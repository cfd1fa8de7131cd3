import Testing

@testable import Automata

@Suite("Payloads") struct PayloadTests {
    @Test("a part is what a payload of its bytes would be, and has memory of its own when that is asked for")
    func parts() {
        let whole = Payload("one two three")
        let part = whole[4..<7]
        #expect(part == Payload("two") && part.hashValue == Payload("two").hashValue && part != whole[0..<3])
        #expect(part.description == "two" && part.bytes == Array("two".utf8) && part.count == 3)
        #expect(part[1..<3] == Payload("wo") && whole[13..<13] == Payload(""))
        #expect(part.shares(whole) && !Payload(part.bytes).shares(whole))
    }

    /// Bytes 0, 1, … 255, 0, … that are given back when nobody holds them any more.
    private final class Memory: Sendable {
        nonisolated(unsafe) let bytes: UnsafeMutableRawBufferPointer

        init(count: Int) {
            bytes = .allocate(byteCount: count, alignment: 8)
            for place in 0..<count { bytes[place] = UInt8(truncatingIfNeeded: place) }
        }

        deinit { bytes.deallocate() }
    }

    @Test("large payloads are written and read without a copy, small ones have memory of their own")
    func large() throws {
        let (small, large) = (Payload("one"), Payload([UInt8](repeating: 7, count: 5000)))
        var form = ByteForm()
        for payload in [small, large, large, small] { form.append(payload) }
        var pieces: [Payload] = []
        form.forEachPiece { pieces.append($0) }
        #expect(pieces.count { $0.shares(large) } == 2)
        #expect(pieces.flatMap(\.bytes) == form.bytes && form.count == form.bytes.count)
        let read = Payload(form.bytes).read { reader in
            defer { #expect(reader.remaining == 0) }
            return try (0..<4).map { _ in try reader.payload() }
        }
        #expect(read == [small, large, large, small])
        form.removeAll()
        #expect(form.count == 0 && form.bytes.isEmpty)
    }

    @Test("what is read from lent bytes holds them as long as a large part of them is there, and only then")
    func lent() throws {
        weak var owner: Memory?
        var payloads: [Payload] = []
        do {
            let memory = Memory(count: 10_000)
            owner = memory
            for (place, count) in [(0, 4990), (4998, 4994)] {
                memory.bytes.storeBytes(of: UInt64(count).bigEndian, toByteOffset: place, as: UInt64.self)
            }
            var reader = ByteFormReader(LentBytes(UnsafeRawBufferPointer(memory.bytes), of: memory))
            payloads = [try reader.payload(), try reader.payload()]
            #expect(throws: ByteFormError.self) { try reader.payload() }
        }
        #expect(payloads.map(\.count) == [4990, 4994] && payloads[1].bytes.prefix(2) == [142, 143])
        #expect(payloads[0] == Payload(payloads[0].bytes) && payloads[0] != payloads[1])
        payloads.removeFirst()
        #expect(owner != nil)
        payloads = payloads.map { Payload($0.bytes) }
        #expect(owner == nil && payloads[0].bytes.last == UInt8(truncatingIfNeeded: 9999))
    }
}

extension Payload {
    /// Whether it begins in the other's memory.
    fileprivate func shares(_ other: Payload) -> Bool {
        withUnsafeBytes { own in
            other.withUnsafeBytes { other in
                guard let start = own.baseAddress, let first = other.baseAddress else { return false }
                return first <= start && start < first + other.count
            }
        }
    }
}

import NIOCore
import Testing

@testable import Runtime

@Suite("A busy peer connection keeps no bytes that it is done with") struct PeerBufferTests {
    @Test("when no read ends with a frame", arguments: [(300, 1_024), (4_100, 1_024), (1_000, 16_384)])
    func receiving(bodyBytes: Int, readBytes: Int) throws {
        let bodies = (0..<300).map { [UInt8](repeating: UInt8($0 % 251), count: bodyBytes + 2 * ($0 % 7)) }
        let stream = bodies.flatMap { body in PeerFrame.encoded(.checkpointRows) { $0 += body } }
        var reader = PeerFrameReader()
        var (found, peak) = ([[UInt8]](), 0)
        for start in stride(from: 0, to: stream.count, by: readBytes) {
            reader.receive(ByteBuffer(bytes: stream[start..<min(stream.count, start + readBytes)]))
            peak = max(peak, reader.allocatedBytes)
            while try reader.next(limit: 1 << 20, { _, body in found.append([UInt8](body)) }) {}
        }
        #expect(found == bodies)
        #expect(peak <= 4 * (bodyBytes + readBytes))
    }

    @Test("when its backlog never drains")
    func sending() throws {
        var buffer = SendBuffer()
        var (written, sent, peak) = ([UInt8](), [UInt8](), 0)
        for number in 0..<3_000 {
            let frame = [UInt8](repeating: UInt8(number % 251), count: 100)
            buffer.append(frame)
            written += frame
            if written.count - sent.count > 4_000 {
                let slice = buffer.take(upTo: 256)
                sent += try #require(slice).readableBytesView
            }
            peak = max(peak, buffer.allocatedBytes)
        }
        while let slice = buffer.take(upTo: 256) {
            #expect((1...256).contains(slice.readableBytes))
            sent += slice.readableBytesView
        }
        #expect(sent == written && buffer.isEmpty)
        #expect(peak <= 16_384)
    }
}

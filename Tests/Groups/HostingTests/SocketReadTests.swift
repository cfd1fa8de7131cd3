import Glibc
import Testing

@Suite("Reading sockets") struct SocketReadTests {
    private static func error(ofReading descriptor: Int32) -> Int32 {
        defer { close(descriptor) }
        var bytes: UInt32 = 0
        return read(descriptor, &bytes, 4) == -1 ? errno : 0
    }

    @Test("a read of a socket never answers EINVAL, which would end the process")
    func sockets() {
        // The system answers EINVAL for a socket of this kind that has no other side.
        #expect(Self.error(ofReading: socket(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0)) == ETIMEDOUT)
    }

    @Test("a read of anything else answers what the system does")
    func others() throws {
        // It is read by eights.
        #expect(Self.error(ofReading: open("/proc/self/pagemap", O_RDONLY)) == EINVAL)
        #expect(Self.error(ofReading: -1) == EBADF)
        var ends: [Int32] = [0, 0]
        try #require(pipe(&ends) == 0 && write(ends[1], "four", 4) == 4)
        #expect(Self.error(ofReading: ends[0]) == 0)
        close(ends[1])
    }
}

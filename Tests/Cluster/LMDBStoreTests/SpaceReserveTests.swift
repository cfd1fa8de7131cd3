import Glibc
import Testing

@testable import LMDBStore

@Suite struct SpaceReserveTests {
    @Test("room that was short is enough again once less is used, though nothing more is set aside")
    func recovery() {
        let directory = TestDirectory()
        let path = "\(directory.path)/data"
        let descriptor = open(path, O_RDWR | O_CREAT, 0o600)
        let (writable, readable) = (dup(descriptor), open(path, O_RDONLY))
        defer {
            for each in [descriptor, writable, readable] { close(each) }
            unlink(path)
        }
        var reserve = SpaceReserve(descriptor: descriptor)
        reserve.keep(behind: 100 << 20)
        #expect(!reserve.isLow)
        // Nothing can be set aside through this one.
        dup2(readable, descriptor)
        reserve.keep(behind: 110 << 20)
        #expect(reserve.isLow)
        dup2(writable, descriptor)
        reserve.keep(behind: 50 << 20)
        #expect(!reserve.isLow)
    }
}

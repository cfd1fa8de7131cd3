import Coordination
import Testing

@testable import Member

@Suite struct SharedEventsTests {
    @Test("watchers that want the same events of a batch get one list, so that it is encoded once")
    func subsets() {
        let all = (0..<6).map { Change(.put, [$0], [], of: .keyValue, at: 2) }
        var shared = SharedEvents(all, PreviousVersions())
        let wanted: [[Int32]] = [[0, 2], [1, 2, 5], [0, 2], [0, 3], [1, 2, 5]]
        let lists = wanted.map { shared.events(at: $0, withPrevious: false).events }
        #expect(lists == wanted.map { $0.map { all[Int($0)] } })
        #expect(Set(lists.map { $0.withUnsafeBytes { UInt(bitPattern: $0.baseAddress) } }).count == 3)
    }
}

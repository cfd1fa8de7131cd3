import Automata
import EtcdDialect
import Runtime

extension Server: MemberReleases {
    package func isUpToDate(member: UInt64) -> Bool {
        release(of: ProcessID(member)).map { $0 >= .current } ?? false
    }
}

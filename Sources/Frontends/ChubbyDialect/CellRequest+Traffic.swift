import ChubbyProtocol
import Coordination

// What `ClientTraffic` needs to know about a call.
extension CellRequest {
    func mayChangeNode(by method: CellMethod) -> Bool {
        [.setContents, .setAccess, .delete].contains(method) || method == .open && creation != .never
    }

    /// The name of the node, as `/ls/local/PATH`; empty if the request has none.
    var targetName: [UInt8] {
        let found: CellPath? =
            path.isEmpty ? CellPath(unverifiedHandle: handle) : (try? CellPath.split(path))?.path
        return found.map { Array($0.name(in: "local").utf8) } ?? []
    }
}

extension CellMethod {
    /// These find the master, or give up a handle or a lock.
    var isExemptFromRateLimits: Bool { self == .locate || self == .close || self == .release }
}

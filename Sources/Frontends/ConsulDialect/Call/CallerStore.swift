import Coordination
import Endpoints

// Reads that a handler makes once, unlike the blocking queries of `find`.
extension ConsulCall {
    /// Looks at what this process has applied.
    ///
    /// - Parameter body: the answer; nil where it has asked for something else first.
    func inspect(_ body: @escaping (SeenCatalog) throws -> ConsulAnswer?) {
        perform { [self] in
            inspection = body
            endpoint.awaitView(self)
        }
    }

    /// As `inspect`, once this process has applied every write that was acknowledged before the call.
    func inspectLinearizably(_ body: @escaping (SeenCatalog) throws -> ConsulAnswer?) {
        perform { [self] in
            inspection = body
            endpoint.submit(.linearizableRead, for: self, tag: Self.readTag)
        }
    }

    /// For a query that cannot block: `inspectLinearizably`, unless the client accepts a stale response.
    func inspectAsRequested(_ body: @escaping (SeenCatalog) throws -> ConsulAnswer?) throws(ConsulFault) {
        if try ReadOptions(query).isStale { inspect(body) } else { inspectLinearizably(body) }
    }
}

import NIOCore

/// Gives all calls within `body` one deadline, in place of ``ClientSettings/timeout`` for each. An outer deadline that is earlier stays.
///
/// It does not end a watch, the renewal of a lease or the wait for a lock: cancel their task for that.
public func withDeadline<Result>(
    in duration: Duration, isolation: isolated (any Actor)? = #isolation, _ body: () async throws -> Result
) async rethrows -> Result {
    let deadline = NIODeadline.now() + TimeAmount(bounding: duration)
    return try await Deadline.$current.withValue(min(deadline, Deadline.current ?? deadline), operation: body)
}

enum Deadline {
    @TaskLocal static var current: NIODeadline?
}

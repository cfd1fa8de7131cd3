/// Lets another task run a closure in the isolation of the caller, who is suspended meanwhile.
///
/// The body of a lock must be cancelled when the lock is lost, without cancelling its caller, so it needs a child task.
/// Swift cannot see that this task and the caller never run at the same time. The closure is escaping so that it cannot
/// capture a task group of the caller, to which only the caller's own task may add children.
private final class IsolatedBody<Input: Sendable, Output>: @unchecked Sendable {
    private let body: nonisolated(nonsending) (Input) async throws -> Output
    var output: Output?

    init(_ body: nonisolated(nonsending) @escaping (Input) async throws -> Output) { self.body = body }

    func run(_ input: Input, isolation: isolated (any Actor)?) async throws { output = try await body(input) }
}

/// Gives `use` a sendable form of `body`, which it may call from one task at a time until it returns.
///
/// - Returns: The last result of `body`, or nil if there is none.
func withSendableForm<Input: Sendable, Output>(
    of body: nonisolated(nonsending) @escaping (Input) async throws -> Output,
    isolation: isolated (any Actor)?,
    _ use: @Sendable (@escaping @Sendable (Input) async throws -> Void) async throws -> Void
) async throws -> Output? {
    let box: IsolatedBody<Input, Output> = IsolatedBody(body)
    try await use { try await box.run($0, isolation: isolation) }
    return box.output.take()
}

/// The same for a `use` that either throws or has called `body` to its end.
func withRequiredResult<Input: Sendable, Output>(
    of body: nonisolated(nonsending) @escaping (Input) async throws -> Output,
    isolation: isolated (any Actor)?,
    _ use: @Sendable (@escaping @Sendable (Input) async throws -> Void) async throws -> Void
) async throws -> Output {
    guard let output: Output = try await withSendableForm(of: body, isolation: isolation, use) else {
        throw CancellationError()
    }
    return output
}

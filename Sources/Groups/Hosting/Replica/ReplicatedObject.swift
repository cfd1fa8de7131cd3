import Automata
import FoundationEssentials
import GroupCommunication

/// One replica of a state machine. Commands are applied exactly once, in the same order at every member.
///
/// ```swift
/// struct Counter: ReplicatedState {
///     var count = 0
///     mutating func apply(_ amount: Int) -> Int { count += amount; return count }
/// }
/// let counter = try await ReplicatedObject.join(Counter(), settings, seeds: seeds)
/// print(try await counter.apply(1), try await counter.read().count)
/// ```
///
/// The process is a member for as long as the application holds the object.
public actor ReplicatedObject<State: ReplicatedState> {
    private typealias Machine = ReplicaMachine<State>

    private enum Outcome: Sendable {
        case applied([State.Output])
        case failed(String)
    }

    private struct Operation {
        let payload: Payload
        let waiter: Waiter<Outcome>
        var wasSent = false
    }

    private let group: Group
    private let settings: HostSettings
    private let client = UInt64.random(in: .min ... .max)
    private let encoder = JSONEncoder()
    private let decoder = JSONDecoder()
    private var machine: Machine
    private var reader: Task<Void, Never>?
    private var operations: [UInt64: Operation] = [:]
    private var lastSequence: UInt64 = 0
    /// No operation before this one is pending.
    private var floor: UInt64 = 1
    /// Operations wait here while the group is blocked, so that they can still fail with a known outcome.
    private var isRunning = false
    private var isInView = false
    private var failure: String?

    private init(_ state: State, _ group: Group, _ settings: HostSettings) {
        (machine, self.group, self.settings) = (Machine(state), group, settings)
    }

    deinit { reader?.cancel() }

    /// Throws as `Group.join` does. Operations wait until the member has the group's state.
    ///
    /// - Parameter initial: the state of a new group.
    public static func join(
        _ initial: State, _ settings: HostSettings, seeds: [HostAddress],
        monitoring: MonitoredGroupMember.Monitoring = .init()
    ) async throws -> ReplicatedObject {
        let group: Group = try await Group.join(
            settings, seeds: seeds, member: .init(order: .agreed, guarantee: .uniform),
            monitoring: monitoring,
            hasState: true)
        let object = ReplicatedObject(initial, group, settings)
        await object.startReading()
        return object
    }

    // MARK: Operations

    /// Returns the command's output. If the time runs out or the task is cancelled, the error says whether the outcome is unknown.
    @discardableResult
    public func apply(_ command: State.Command, within limit: Duration = .seconds(30))
        async throws(ReplicaError)
        -> State.Output
    {
        try await perform([command], within: limit)[0]
    }

    /// A linearizable read: the state includes every command that had returned at any member before this call.
    public func read(within limit: Duration = .seconds(30)) async throws(ReplicaError) -> State {
        _ = try await perform([], within: limit)
        return machine.state
    }

    /// This member's state, which may be outdated. It is available while the group is blocked.
    public var localState: State { machine.state }

    private func perform(_ commands: [State.Command], within limit: Duration) async throws(ReplicaError)
        -> [State.Output]
    {
        if let reason: String = failure ?? (Task.isCancelled ? "the task was cancelled" : nil) {
            throw ReplicaError(isOutcomeUnknown: false, reason: reason)
        }
        lastSequence += 1
        let sequence: UInt64 = lastSequence
        while floor < sequence, operations[floor] == nil { floor += 1 }
        let waiter = Waiter<Outcome>()
        let request = Machine.Request(client: client, sequence: sequence, floor: floor, commands: commands)
        operations[sequence] = Operation(payload: try encode(request), waiter: waiter)
        if isRunning { send(sequence) }
        let timer = Task {
            try await Task.sleep(for: limit)
            waiter.resume(.failed("the group did not respond within \(limit)"))
        }
        let outcome: Outcome = await waiter.value() ?? .failed("the task was cancelled")
        timer.cancel()
        let wasSent: Bool = operations.removeValue(forKey: sequence)?.wasSent == true
        switch outcome {
        case .applied(let outputs): return outputs
        case .failed(let reason):
            throw ReplicaError(isOutcomeUnknown: wasSent && !commands.isEmpty, reason: reason)
        }
    }

    /// A command that no member can decode would stop them all, so it is decoded here first.
    private func encode(_ request: Machine.Request) throws(ReplicaError) -> Payload {
        do {
            let data: Data = try encoder.encode(request)
            let payload = Payload([UInt8](data))
            try settings.check(payload)
            _ = try decoder.decode(Machine.Request.self, from: data)
            return payload
        } catch { throw ReplicaError(isOutcomeUnknown: false, reason: "cannot send the command: \(error)") }
    }

    private func send(_ sequence: UInt64) {
        guard let operation = operations[sequence], (try? group.enqueue(operation.payload)) != nil else {
            return
        }
        operations[sequence]?.wasSent = true
    }

    // MARK: The group

    private func startReading() {
        reader = Task { [weak self, news = group.news] in
            for await item in news { await self?.handle(item) }
            await self?.stop(because: "this process is no longer a member")
        }
    }

    private func handle(_ news: GroupNews) async {
        guard failure == nil else { return }
        do {
            switch news {
            case .event(let event): try handle(event)
            case .yielded(let merge) where merge.isStateLost:
                await fail("all members that had the state were gone before it arrived")
            case .lost:
                for sequence in operations.keys.sorted() where operations[sequence]?.wasSent == true {
                    send(sequence)
                }
            case .yielded, .lacksState, .message, .call: break
            }
        } catch {
            // Skipping what other members apply would make this replica differ from theirs.
            await fail(
                "this member cannot decode the group's data, perhaps of a later version of the program: \(error)"
            )
        }
    }

    private func handle(_ event: GroupEvent) throws {
        switch event {
        case .delivered(_, let payload):
            let request: Machine.Request = try decoder.decode(Machine.Request.self, from: Data(payload.bytes))
            machine.apply(request)
            if request.client == client { complete(request.sequence) }
        case .state(let state):
            machine = try decoder.decode(Machine.self, from: Data(state.bytes))
            operations.keys.forEach(complete)
        case .stateWanted(let question):
            do { question.answer(Payload([UInt8](try encoder.encode(machine)))) } catch {
                settings.notice("cannot encode the state: \(error)")
            }
        case .installed:
            isInView = true
            resume()
        case .waits(let waits): if waits { isRunning = false } else if isInView { resume() }
        case .excluded: (isRunning, isInView) = (false, false)
        }
    }

    private func resume() {
        isRunning = true
        for sequence in operations.keys.sorted() where operations[sequence]?.wasSent == false {
            send(sequence)
        }
    }

    private func complete(_ sequence: UInt64) {
        guard let outputs = machine.outputs(of: client, sequence: sequence) else { return }
        operations[sequence]?.waiter.resume(.applied(outputs))
    }

    // MARK: Ending

    /// As `Group.goOn`.
    public func goOn() async throws { try await group.goOn() }

    /// As `Group.leave`.
    public func leave() async {
        await group.leave()
        await reader?.value
    }

    /// As `Group.close`.
    public func close() async {
        await group.close()
        await reader?.value
    }

    private func fail(_ reason: String) async {
        settings.notice("this process stops: \(reason)")
        stop(because: reason)
        await group.close()
    }

    private func stop(because reason: String) {
        failure = failure ?? reason
        for operation in operations.values { operation.waiter.resume(.failed(reason)) }
    }
}

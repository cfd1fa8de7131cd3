/// Something that a transaction tests before it does anything.
public struct Condition: Hashable, Sendable {
    public enum Relation: UInt64, Sendable { case equal, greater, less, notEqual }

    enum Subject: Hashable {
        case version(Int64)
        case created(Int64)
        case modified(Int64)
        case value([UInt8])
        case lease(Int64)
    }

    let keys: Keys
    let relation: Relation
    let subject: Subject

    /// False for a key that is not there.
    public static func value(of keys: Keys, _ relation: Relation, _ value: some BytesConvertible) -> Condition
    {
        Condition(keys: keys, relation: relation, subject: .value(value.storedBytes))
    }

    /// A key that is not there has the version 0, and was created and modified at the revision 0.
    public static func version(of keys: Keys, _ relation: Relation, _ version: Int64) -> Condition {
        Condition(keys: keys, relation: relation, subject: .version(version))
    }

    public static func created(of keys: Keys, _ relation: Relation, _ revision: Int64) -> Condition {
        Condition(keys: keys, relation: relation, subject: .created(revision))
    }

    public static func modified(of keys: Keys, _ relation: Relation, _ revision: Int64) -> Condition {
        Condition(keys: keys, relation: relation, subject: .modified(revision))
    }

    public static func lease(of keys: Keys, _ relation: Relation, _ lease: Lease.ID?) -> Condition {
        Condition(keys: keys, relation: relation, subject: .lease(lease?.rawValue ?? 0))
    }

    public static func absent(_ keys: Keys) -> Condition { .version(of: keys, .equal, 0) }
    public static func present(_ keys: Keys) -> Condition { .version(of: keys, .greater, 0) }

    /// Nobody has changed or deleted the key since it was read.
    public static func unchanged(_ entry: Entry) -> Condition {
        .modified(of: .one(entry.key), .equal, entry.modified)
    }

    /// The lock or the lead that gave the token is still held.
    public static func holding(_ token: FencingToken) -> Condition {
        .created(of: .one(token.key), .equal, token.revision)
    }
}

/// One thing that a transaction does: a ``Put``, ``Get``, ``Delete`` or a ``Transaction`` of its own.
public protocol TransactionStep: Sendable {
    var request: StepRequest { get }
}

/// A step as it is sent.
public struct StepRequest: Hashable, Sendable {
    enum Kind: Int {
        case get = 1
        case put, delete, transaction
    }

    enum Operation: Hashable {
        case get(RangeRequest)
        case put(key: [UInt8], value: [UInt8], Lease.ID?, previous: Bool)
        case delete(Keys, previous: Bool)
        case transaction([Condition], [StepRequest], [StepRequest])
    }

    let operation: Operation

    var kind: Kind {
        switch operation {
        case .get: .get
        case .put: .put
        case .delete: .delete
        case .transaction: .transaction
        }
    }

    var writes: Bool {
        guard case .transaction(_, let steps, let others) = operation else { return kind != .get }
        return steps.contains(where: \.writes) || others.contains(where: \.writes)
    }

    func message(with prefix: KeyPrefix) -> [UInt8] {
        switch operation {
        case .get(let request): request.message(with: prefix)
        case .put(let key, let value, let lease, let previous):
            EtcdRequest.put(prefix.stored(key), value, lease, previous: previous)
        case .delete(let keys, let previous): EtcdRequest.delete(prefix.stored(keys), previous: previous)
        case .transaction(let conditions, let steps, let others):
            EtcdRequest.transaction(conditions, steps, others, with: prefix)
        }
    }
}

public struct Put: TransactionStep {
    public let request: StepRequest

    /// With `returningPrevious`, the result has the entry that was replaced.
    public init(
        _ key: some BytesConvertible, _ value: some BytesConvertible, lease: Lease.ID? = nil,
        returningPrevious: Bool = false
    ) {
        request = StepRequest(
            operation: .put(
                key: key.storedBytes, value: value.storedBytes, lease, previous: returningPrevious))
    }
}

public struct Get: TransactionStep {
    public let request: StepRequest

    /// A `limit` of 0 is none.
    public init(_ keys: Keys, limit: Int = 0) {
        request = StepRequest(operation: .get(RangeRequest(keys: keys, limit: limit)))
    }
}

public struct Delete: TransactionStep {
    public let request: StepRequest

    /// With `returningPrevious`, the result has the entries that were deleted.
    public init(_ keys: Keys, returningPrevious: Bool = false) {
        request = StepRequest(operation: .delete(keys, previous: returningPrevious))
    }
}

/// Steps that take effect together, at one revision: the first ones if all conditions hold, or else the others.
public struct Transaction: TransactionStep {
    public let request: StepRequest

    public init(
        if conditions: [Condition] = [], @TransactionBuilder then steps: () -> [StepRequest],
        @TransactionBuilder else others: () -> [StepRequest] = { [] }
    ) {
        self.init(conditions, steps(), others())
    }

    init(_ conditions: [Condition], _ steps: [StepRequest], _ others: [StepRequest]) {
        request = StepRequest(operation: .transaction(conditions, steps, others))
    }
}

/// Lets steps be written one below the other, with `if` and `for` between them.
@resultBuilder public enum TransactionBuilder {
    public static func buildExpression(_ step: some TransactionStep) -> [StepRequest] { [step.request] }
    public static func buildBlock(_ parts: [StepRequest]...) -> [StepRequest] { buildArray(parts) }
    public static func buildArray(_ parts: [[StepRequest]]) -> [StepRequest] { parts.flatMap { $0 } }
    public static func buildOptional(_ part: [StepRequest]?) -> [StepRequest] { part ?? [] }
    public static func buildEither(first part: [StepRequest]) -> [StepRequest] { part }
    public static func buildEither(second part: [StepRequest]) -> [StepRequest] { part }
}

/// What a transaction has done.
public struct TransactionResult: Hashable, Sendable {
    public enum Step: Hashable, Sendable {
        case get(Page)
        case put(previous: Entry?)
        case delete(count: Int, previous: [Entry])
        case transaction(TransactionResult)
    }

    /// Whether all conditions held.
    public internal(set) var succeeded = false
    public internal(set) var revision: Int64 = 0
    /// One for each step that was carried out, in order.
    public internal(set) var steps: [Step] = []

    /// What all its ``Get``s have found.
    public var entries: [Entry] {
        steps.flatMap { step -> [Entry] in
            switch step {
            case .get(let page): page.entries
            case .transaction(let inner): inner.entries
            case .put, .delete: []
            }
        }
    }
}

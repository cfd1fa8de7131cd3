/// Proof of having held a lock or the lead. Each holder's `revision` is higher than those of all holders before it.
///
/// A holder can lose its lock without knowing, as when its process stands still. So it makes its writes to the store depend on
/// ``Condition/holding(_:)``, and gives `revision` to any other resource, which refuses one that is lower than the highest it has seen.
public struct FencingToken: Hashable, Comparable, Sendable {
    /// The holder's key.
    public let key: [UInt8]
    /// The revision at which that key was created.
    public let revision: Int64

    public init(key: [UInt8], revision: Int64) {
        self.key = key
        self.revision = revision
    }

    public static func < (a: FencingToken, b: FencingToken) -> Bool { a.revision < b.revision }
}

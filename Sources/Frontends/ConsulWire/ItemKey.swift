import Coordination

/// The ID of a service or check as a dictionary key. Two keys are equal if the catalog treats their IDs as one.
package struct ItemKey: Hashable, Comparable, Sendable {
    private let bytes: [UInt8]

    package init(_ id: String) { bytes = CatalogNames.identity(of: id) }

    package static func < (left: ItemKey, right: ItemKey) -> Bool {
        left.bytes.lexicographicallyPrecedes(right.bytes)
    }
}

import Automata
import Coordination

/// The part of a `CatalogIndex` that knows the instances and the tags of each service.
///
/// An instance is given by its place, which is its key in the table of services. Places sort as responses do.
struct ServiceDirectory: Sendable {
    /// A spelling of a service's name with one list of tags. Most services have very few.
    final class Variant: Hashable, Sendable {
        let name: String
        let tags: [String]
        /// `String` would treat different Unicode normal forms as equal.
        private let bytes: [UInt8]

        init(_ service: ServiceRow) {
            name = service.name.text
            tags = service.tags?.texts ?? []
            bytes = Self.bytes(of: service)
        }

        /// No name contains 0xFF, because it is not UTF-8.
        private static func bytes(of service: ServiceRow) -> [UInt8] {
            var bytes: [UInt8] = [UInt8](service.name)
            bytes.append(0xFF)
            if let tags: StoredList = service.tags { bytes.append(contentsOf: tags.bytes) }
            return bytes
        }

        static func == (left: Variant, right: Variant) -> Bool { left === right || left.bytes == right.bytes }
        func hash(into hasher: inout Hasher) { bytes.withUnsafeBytes { hasher.combine(bytes: $0) } }
    }

    struct Instance: Equatable, Sendable {
        let place: [UInt8]
        fileprivate(set) var variant: Variant
    }

    /// By the key of the service's name. Each list is sorted.
    private(set) var places: [[UInt8]: [[UInt8]]] = [:]
    private var variants: [Variant: [[UInt8]]] = [:]

    /// Every variant with the place of its first instance, in no particular order.
    var firstInstances: [Instance] { variants.map { Instance(place: $0.value[0], variant: $0.key) } }

    /// Replaces the instances of one node, and returns what to keep as that node's list. Both lists are sorted.
    mutating func replace(_ old: [Instance], with new: [Instance]) -> [Instance] {
        var kept: [Instance] = []
        kept.reserveCapacity(new.count)
        var rest: ArraySlice<Instance> = old[...]
        for instance: Instance in new {
            while let first: Instance = rest.first, first != instance,
                !Self.precedes(instance.place, first.place)
            {
                remove(rest.removeFirst())
            }
            kept.append(rest.first == instance ? rest.removeFirst() : add(instance))
        }
        for instance: Instance in rest { remove(instance) }
        return kept
    }

    private mutating func add(_ instance: Instance) -> Instance {
        var instance: Instance = instance
        // All instances of a variant share one object.
        if let known = variants.index(forKey: instance.variant) { instance.variant = variants.keys[known] }
        Self.insert(instance.place, into: &variants[instance.variant, default: []])
        Self.insert(
            instance.place, into: &places[CatalogNames.identity(of: instance.variant.name), default: []])
        return instance
    }

    private mutating func remove(_ instance: Instance) {
        Self.remove(instance.place, from: &variants[instance.variant])
        Self.remove(instance.place, from: &places[CatalogNames.identity(of: instance.variant.name)])
    }

    private static func insert(_ place: [UInt8], into list: inout [[UInt8]]) {
        list.insert(place, at: lowerBound(of: place, in: list))
    }

    private static func remove(_ place: [UInt8], from list: inout [[UInt8]]?) {
        let index: Int = lowerBound(of: place, in: list ?? [])
        list?.remove(at: index)
        if list?.isEmpty == true { list = nil }
    }

    private static func lowerBound(of place: [UInt8], in list: [[UInt8]]) -> Int {
        list.indices.partitionPoint { precedes(list[$0], place) }
    }

    static func precedes(_ left: [UInt8], _ right: [UInt8]) -> Bool {
        left.withUnsafeBytes { left in right.withUnsafeBytes { compareBytes(left, $0) < 0 } }
    }
}

import Automata

/// A set as one sorted array, for some thousand elements.
package struct SortedSet<Element: Comparable & Hashable & Sendable>: Hashable, Sendable {
    package private(set) var elements: [Element] = []

    func contains(_ element: Element) -> Bool { !range(of: element).isEmpty }

    mutating func insert(_ element: Element) {
        elements.replaceSubrange(range(of: element), with: CollectionOfOne(element))
    }

    mutating func remove(_ element: Element) { elements.removeSubrange(range(of: element)) }

    private func range(of element: Element) -> Range<Int> { elements.sortedRange(of: element) { $0 } }
}

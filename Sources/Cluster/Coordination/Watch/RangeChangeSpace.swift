/// A state machine in which one change can stand for changes of all keys in a range.
protocol RangeChangeSpace: Space {
    /// Nil if the change with this key concerns only that key.
    static func range(ofChange key: UnsafeRawBufferPointer) -> KeyRange?
}

extension SpaceID {
    /// Indexed by the raw value.
    private static let rangeChangeSpaces: [(any RangeChangeSpace.Type)?] = (0...UInt8.max).map { number in
        Ledger.families.first { $0.id.rawValue == number } as? any RangeChangeSpace.Type
    }

    /// See `RangeChangeSpace`.
    func range(ofChange key: UnsafeRawBufferPointer) -> KeyRange? {
        Self.rangeChangeSpaces[Int(rawValue)]?.range(ofChange: key)
    }
}

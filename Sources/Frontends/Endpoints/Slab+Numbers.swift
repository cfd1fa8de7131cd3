extension Slab {
    /// The numbers of all stored values.
    package var numbers: [UInt64] {
        places.enumerated().compactMap { index, place in
            place.value == nil ? nil : UInt64(place.generation) << 32 | UInt64(index)
        }
    }
}

import Coordination

/// Tells stores apart without keeping their files open.
final class StoreIdentity: Sendable {}

struct StagedLayer: StagedWrites {
    let layer: MemoryLayer
    let owner: StoreIdentity
}

/// Writes to a layer of its own, which the store's writer can later put in front of the others.
final class LayerStagingTransaction: LayeredTransaction, StagingTransaction, @unchecked Sendable {
    /// The data file must stay open while this reads it.
    private let store: LayeredStore

    init(_ store: LayeredStore) {
        self.store = store
        super.init(store.file, of: store.identity)
    }

    deinit { if !layers.isEmpty { end() } }

    func finish() -> any StagedWrites {
        let layer: MemoryLayer = layers[0]
        commit()
        layer.publishSize()
        layer.stagedBytes = layer.size
        return StagedLayer(layer: layer, owner: store.identity)
    }
}

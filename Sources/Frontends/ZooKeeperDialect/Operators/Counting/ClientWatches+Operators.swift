extension ClientWatches.Watch {
    /// Whether it waits for something of the node itself, which is what operators are shown by path and by session.
    var isOfNode: Bool { data.isSet || lastingData != nil || recursive != nil }

    var total: Int { (isOfNode ? 1 : 0) + (children.isSet || lastingChildren != nil ? 1 : 0) }
}

extension Lifecycle {
    /// What a starting server does with its data directory.
    package enum Start: Hashable, Sendable {
        /// The member has stopped for this reason before, and the reason still holds.
        case refuse(ExitReason)
        /// The server moves its data into the folder, if one is named, and joins the server at those peer URLs.
        case rejoin([String], settingAsideIn: String?)
        /// The directory is empty; see `Discovery`.
        case discover
        /// The member becomes the only one of a new cluster.
        case force(declaresSuccessor: Bool)
        case resume
    }

    /// - Parameter isForced: whether the operator has set `--force-new-cluster`.
    package static func start(on directory: DirectoryState, isForced: Bool) -> Start {
        if directory.hasLeft { return .refuse(.left) }
        switch directory.order {
        case .setAside(let folder, let urls): return .rejoin(urls, settingAsideIn: folder)
        case .join(let urls): return .rejoin(urls, settingAsideIn: nil)
        case .force, nil: break
        }
        guard directory.isClaimed else { return .discover }
        // A flag that is left in place would otherwise drop the members that have been added since.
        if isForced || directory.order == .force, !directory.wasForced, directory.formation != nil {
            return .force(declaresSuccessor: directory.order == .force)
        }
        if directory.isDuplicate { return .refuse(.duplicate(evidence: "an earlier start found it")) }
        if let mark: ReplacementMark = directory.replacement,
            mark.formation == nil || mark.formation == directory.formation
        {
            return .refuse(.replaced(mark.replacement))
        }
        return .resume
    }
}

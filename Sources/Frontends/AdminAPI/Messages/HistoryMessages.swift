import TextForms

// The responses that list and undo changes.

/// The response to `history`.
package struct AdminHistory: AdminMessage {
    package struct Change: AdminMessage {
        package let time: String
        package let revision: Int
        package let api, action, kind, key: String
        package let principal, address: String?
        /// How many keys the revision has changed in this way. `key` is the first of them.
        package let count: Int
    }

    package let changes: [Change]
    package let truncated: Bool
    package let completeAfterRevision: Int
    package let completeSince: String?
    package let notes: [String]
}

/// The response to `undo`. It counts every key and lists the first few.
package struct AdminUndo: AdminMessage {
    package struct Change: AdminMessage {
        package let action, key: String
    }

    package struct Skipped: AdminMessage {
        package let key, reason: String
    }

    package let api: String
    package let create, update, delete, skip: Int
    package let changes: [Change]
    package let skipped: [Skipped]
    package let warnings: [String]
    /// How many of the skipped keys cannot come back, because the history has not kept their values.
    package let valuesNotKept: Int
}

/// The response to `undo/preview`.
package struct AdminUndoPreview: AdminMessage {
    /// An API that cannot return to the revision.
    package struct Refusal: AdminMessage {
        package let api, error: String
    }

    package enum API: AdminMessage {
        case planned(AdminUndo)
        case refused(Refusal)

        package init(from decoder: any Decoder) throws {
            self = try (try? Refusal(from: decoder)).map(Self.refused) ?? .planned(AdminUndo(from: decoder))
        }

        package var json: JSONValue {
            switch self {
            case .planned(let plan): plan.json
            case .refused(let refusal): refusal.json
            }
        }
    }

    package let revision, previewed: Int
    package let apis: [API]
    /// The last revision of the period, if the request has named its end.
    package let until: Int?
}

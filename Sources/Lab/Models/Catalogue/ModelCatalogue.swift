import ModelChecking
import TextForms

/// The models that can be checked by name, with their parameters.
///
/// A model that is no `Participant` stands here for one of two reasons: others have published its number of
/// states, or the production core would have too many.
package enum ModelCatalogue {
    /// A model family: a name, its parameters, and how they make a model.
    package struct Entry: Sendable {
        package let name: String
        package let summary: String
        package let parameters: [Parameter]
        /// Throws when the values do not fit together.
        let make: @Sendable (ParameterValues) throws(CatalogueError) -> CheckableModel
    }

    package static let entries: [Entry] = [
        lamportPaxos, lamportVoting, twoPhaseCommit, actorPaxos, abdRegister, singleCopyRegister,
        chandyLamport, laiYang, paxos, benOr, causalOrder, multicast, cell, durableGroup, gossip,
    ]

    package static subscript(name: String) -> Entry? { entries.first { $0.name == name } }

    /// The model `name` with `values` for its parameters; those that are not named have their standard.
    package static func model(
        _ name: String, _ values: [String: ParameterValue] = [:]
    ) throws(CatalogueError) -> CheckableModel {
        return try check(name: name).make(ParameterValues(values, for: check(name: name)))
    }

    /// The same with values as they are typed. A flag is `yes`, or left out.
    package static func model(
        _ name: String, typed: [String: String]
    ) throws(CatalogueError) -> CheckableModel {
        let entry = try check(name: name)
        var values: [String: ParameterValue] = [:]
        for (parameter, text) in typed.sorted(by: { $0.key < $1.key }) {
            guard let known = entry.parameters.first(where: { $0.name == parameter }) else {
                let hint = NearestName.hint(parameter, in: entry.parameters.map(\.name))
                throw CatalogueError("\(name) has no parameter --\(parameter)\(hint)")
            }
            values[parameter] = known.kind == .flag && text == "yes" ? .said : try known.value(text)
        }
        return try model(name, values)
    }

    /// The entry of that name. Throws with the name that was probably meant.
    @discardableResult package static func check(name: String) throws(CatalogueError) -> Entry {
        if let entry = Self[name] { return entry }
        let names = entries.map(\.name)
        if let meant = NearestName.of(name, in: names + ["counts"]) {
            throw CatalogueError("there is no model \"\(name)\"; did you mean \(meant)?")
        }
        throw CatalogueError("there is no model \"\(name)\"; there are \(names.joined(separator: ", "))")
    }
}

/// Why there is no such model.
package struct CatalogueError: Error, Hashable, Sendable, CustomStringConvertible {
    package let message: String
    package init(_ message: String) { self.message = message }
    package var description: String { message }
}

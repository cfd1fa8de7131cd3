import GroupCommunication
import ModelChecking

extension ModelCatalogue {
    static let durableGroup = Entry(
        name: "durable-group",
        summary: "Synod's groups with state directories: creation and restart of three members",
        parameters: [
            Parameter("views", "views that are formed", .number(2...4), standard: 2),
            Parameter("multicasts", "multicasts of all members together", .number(1...2), standard: 1),
            Parameter("power-failures", "restarts of all members at once", .number(0...2), standard: 1),
            Parameter("lost-disks", "members that restart with an empty disk", .number(0...1), standard: 1),
            Parameter(
                "count-by-name", "let an empty disk vote in place of the lost one, which is unsafe", .flag),
        ]
    ) { (values) throws(CatalogueError) in
        let model = DurableGroupModel(
            views: UInt64(values["views"]), multicasts: UInt8(values["multicasts"]),
            powerFailures: UInt64(values["power-failures"]), lostDisks: UInt64(values["lost-disks"]),
            flaw: values.isSaid("count-by-name") ? .countsByName : nil)
        return CheckableModel(model, "durable-group", values)
    }
}

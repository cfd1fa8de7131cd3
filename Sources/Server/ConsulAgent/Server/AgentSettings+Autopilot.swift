extension AgentSettings {
    /// Translates the `autopilot` block.
    mutating func takeAutopilot() {
        flags["auto-remove-dead-members"] =
            configuration.nonEmptyText("autopilot.cleanup_dead_servers") ?? "true"
        flags["member-contact-threshold"] = configuration.nonEmptyText("autopilot.last_contact_threshold")
        flags["member-max-lag"] = configuration.nonEmptyText("autopilot.max_trailing_logs")
        flags["member-stabilization-time"] = configuration.nonEmptyText("autopilot.server_stabilization_time")
        flags["min-voters"] = configuration.nonEmptyText("autopilot.min_quorum")
    }
}

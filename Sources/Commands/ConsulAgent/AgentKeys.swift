import CommandSupport
import ConsulCLI
import ConsulDialect
import TextForms

/// The configuration keys that an agent obeys, apart from those in `AgentSecurityKey`. Every other key gets a warning.
enum AgentKeys {
    private static let onAllAgents: Set<String> = [
        "advertise_addr", "alt_domain", "check", "checks", "data_dir", "datacenter", "dev",
        "dns_config.recursor_timeout", "domain", "log_file", "node_meta", "node_name", "pid_file",
        "recursors",
        "retry_join", "server", "service", "services", "start_join", "watches",
    ]
    private static let onServers: Set<String> = [
        "bootstrap", "bootstrap_expect", "dns_config.a_record_limit",
        "dns_config.enable_additional_node_meta_txt",
        "dns_config.enable_truncate", "dns_config.node_ttl", "dns_config.only_passing",
        "dns_config.service_ttl",
        "dns_config.soa.expire", "dns_config.soa.min_ttl", "dns_config.soa.refresh", "dns_config.soa.retry",
        "dns_config.udp_answer_limit", "log_json", "log_level", "primary_datacenter",
    ]
    /// Values that describe what Synod always does.
    private static let satisfied: [String: String] = [
        "disable_anonymous_signature": "true", "disable_remote_exec": "true", "disable_update_check": "true",
        "dns_config.allow_stale": "true", "enable_debug": "false", "enable_syslog": "false", "ui": "false",
    ]
    private static let blocks: Set<String> = ["dns_config", "dns_config.soa"]

    static func notices(for configuration: AgentConfiguration, isServer: Bool) -> [String] {
        func leaves(_ key: String) -> [String] {
            guard blocks.contains(key) else { return [key] }
            return Set(configuration.members(key).map(\.name)).flatMap { leaves("\(key).\($0)") }
        }
        return Set(configuration.names).flatMap(leaves).sorted().compactMap { (key: String) -> String? in
            if onAllAgents.contains(key) || AgentConfiguration.isSecuritySetting(key) { return nil }
            if let value: String = satisfied[key], configuration.text(key) == value { return nil }
            if onServers.contains(key) {
                return isServer ? nil : "\(key) has no effect on a client agent; only servers use it"
            }
            let hint: String = NearestName.hint(key, in: onAllAgents.union(onServers).sorted())
            return "\(Secrets.keyName(key)) has no effect in Synod\(hint)"
        }
    }
}

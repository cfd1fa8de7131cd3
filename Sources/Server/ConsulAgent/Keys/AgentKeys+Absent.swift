// The keys of features that Synod does not have. Ignoring them allows nothing more than the configuration does.
extension AgentKeys {
    static let absent: [AgentKey] = [webUI, mesh, federation, raft, enterprise, others].flatMap { $0 }

    private static func feature(_ reason: String, _ rows: [(ValueForm, [String])]) -> [AgentKey] {
        rows.map { (form: ValueForm, paths: [String]) -> AgentKey in
            let off: String = paths[0].hasPrefix("ports.") ? "-1" : "false"
            return AgentKey(paths, form, .noEffect(unless: [off], reason: reason))
        }
    }

    private static let webUI: [AgentKey] = feature(
        "the web console is at /ui/ and has no such setting",
        [
            (
                .text,
                ["ui_content_path", "ui_dir"]
                    + AgentKey.inBlock(
                        "ui_config", "dir", "content_path", "metrics_provider",
                        "metrics_provider_options_json")
            ),
            (.textList, ["ui_config.metrics_provider_files"]),
            (.block, AgentKey.inBlock("ui_config", "metrics_proxy", "dashboard_url_templates")),
        ])

    private static let mesh: [AgentKey] = feature(
        "there is no service mesh",
        [
            (.block, ["connect", "xds"]),
            (.bool, ["enable_central_service_config"]),
            (.text, ["addresses.grpc", "addresses.grpc_tls", "default_intention_policy"]),
            (
                .integer,
                AgentKey.inBlock(
                    "ports", "grpc", "grpc_tls", "expose_min_port", "expose_max_port", "proxy_min_port",
                    "proxy_max_port", "sidecar_min_port", "sidecar_max_port")
            ),
        ])

    private static let federation: [AgentKey] = feature(
        "there is no federation of datacenters",
        [
            (.textList, ["primary_gateways", "retry_join_wan", "start_join_wan"]),
            (
                .text,
                ["advertise_addr_wan", "advertise_addr_wan_ipv4", "advertise_addr_wan_ipv6", "serf_wan"]
            ),
            (.duration, ["primary_gateways_interval", "reconnect_timeout_wan", "retry_interval_wan"]),
            (.integer, ["ports.serf_wan"]), (.integer, ["retry_max_wan"]), (.bool, ["translate_wan_addrs"]),
            (.block, ["gossip_wan", "peering"]),
        ])

    private static let raft: [AgentKey] = feature(
        "the servers do not use Raft",
        [
            (.integer, ["raft_protocol", "raft_snapshot_threshold", "raft_trailing_logs"]),
            (.duration, ["raft_snapshot_interval"]), (.bool, ["raft_prevote_disabled"]),
            (.block, ["raft_boltdb", "raft_logstore"]),
        ])

    private static let enterprise: [AgentKey] = feature(
        "it belongs to Consul Enterprise or HCP",
        [
            (.bool, ["non_voting_server", "read_replica"]),
            (.text, ["license_path", "partition", "segment"]),
            (.block, ["cloud", "reporting", "segments", "snapshot_agent"]),
        ])

    private static let others: [AgentKey] =
        [
            .init(
                ["config_entries"], .block,
                .noEffect(reason: "write configuration entries through the HTTP API")),
            .init(["cache", "rpc"], .block, .noEffect()),
            .init(["disable_kv_key_validation", "use_streaming_backend"], .bool, .noEffect()),
            .init(["experiments"], .textList, .noEffect()),
            .init(
                [
                    "disable_anonymous_signature", "disable_coordinates",
                    "disable_remote_exec",
                    "disable_update_check",
                ], .bool, .noEffect(unless: ["true"])),
        ]
        + feature(
            "it is internal to Consul",
            [
                (
                    .duration,
                    [
                        "ae_interval", "check_deregister_interval_min", "check_reap_interval",
                        "license_poll_base_time",
                        "license_poll_max_time", "license_update_base_time", "license_update_max_time",
                        "sync_coordinate_interval_min",
                    ]
                ),
                (.text, ["build_date", "revision", "version", "version_metadata", "version_prerelease"]),
                (.number, ["segment_limit", "segment_name_limit", "sync_coordinate_rate_target"]),
                (.block, ["consul"]),
            ])
}

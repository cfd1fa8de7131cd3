import CommandSupport

extension ServerFlag.Section {
    static let zooKeeper = Self(title: "ZooKeeper")
}

/// What concerns ZooKeeper's clients. etcd has none of these, so that they have names of their own.
let zooKeeperFlags: [ServerFlag] = [
    ServerFlag(
        name: "listen-zookeeper", section: .zooKeeper, kind: .text, standard: "127.0.0.1:2181",
        help:
            "Addresses for ZooKeeper's clients, HOST:PORT, separated by commas; empty for none. The standard one is "
            + "passed over where somebody else has it, and under the name etcd.", emptyMeansNone: true),
    ServerFlag(
        name: "zookeeper-tick-time", section: .zooKeeper, kind: .unsigned, standard: "2000",
        help: "Milliseconds of a tick: sessions last from 2 to 20 of them, as their clients wish."),
    ServerFlag(
        name: "zookeeper-min-session-timeout", section: .zooKeeper, kind: .unsigned, standard: "0",
        help: "Least milliseconds of a session; 0 for 2 ticks."),
    ServerFlag(
        name: "zookeeper-max-session-timeout", section: .zooKeeper, kind: .unsigned, standard: "0",
        help: "Most milliseconds of a session; 0 for 20 ticks."),
    ServerFlag(
        name: "zookeeper-max-client-connections", section: .zooKeeper, kind: .unsigned, standard: "0",
        help: "Connections that one address may have open; 0 for no limit."),
    ServerFlag(
        name: "zookeeper-max-request-bytes", section: .zooKeeper, kind: .unsigned, standard: "1048575",
        help: "Largest request, which Apache's server calls jute.maxbuffer."),
    ServerFlag(
        name: "zookeeper-max-answer-bytes", section: .zooKeeper, kind: .unsigned, standard: "0",
        help:
            "Largest answer; a longer one, such as the names of very many children, is an error instead (0: no limit). A "
            + "Java client closes its connection at an answer beyond its own jute.maxbuffer, and asks again."),
    ServerFlag(
        name: "zookeeper-4lw-whitelist", section: .zooKeeper, kind: .text, standard: "srvr",
        help: "Four-letter words that are answered, separated by commas; * for all.", emptyMeansNone: true),
    ServerFlag(
        name: "zookeeper-enforce-quota", section: .zooKeeper, kind: .bool, standard: "false",
        help: "Refuse what goes beyond the hard limit of a quota."),
    ServerFlag(
        name: "zookeeper-read-only", section: .zooKeeper, kind: .bool, standard: "false",
        help:
            "While there is no quorum, serve what this member has applied to clients that ask for such a server, which "
            + "ZooKeeper calls readonlymode.enabled."),
    ServerFlag(
        name: "zookeeper-reconfig", section: .zooKeeper, kind: .bool, standard: "false",
        help:
            "Let clients change who the members are, which ZooKeeper calls reconfigEnabled: whoever may write "
            + "/zookeeper/config, which is the superuser unless somebody has changed that."),
    ServerFlag(
        name: "zookeeper-mirror", section: .zooKeeper, kind: .text, standard: "",
        help:
            "Prefix behind which etcd's clients find the nodes that anybody may read as keys, at the same revisions; off "
            + "takes them away. Empty leaves it as it is."),
    ServerFlag(
        name: "zookeeper-super-digest", section: .zooKeeper, kind: .text, standard: "",
        help: "Whom no access list binds, as user:base64(sha1(user:password))."),
    ServerFlag(
        name: "zookeeper-admin-address", section: .zooKeeper, kind: .text, standard: "",
        help:
            "Addresses, HOST:PORT, on which /commands and /metrics are answered over HTTP as ZooKeeper's admin server "
            + "does.", emptyMeansNone: true),
    ServerFlag(
        name: "zookeeper-metrics-address", section: .zooKeeper, kind: .text, standard: "",
        help: "The same for /metrics alone, as ZooKeeper's provider for Prometheus does."),
]

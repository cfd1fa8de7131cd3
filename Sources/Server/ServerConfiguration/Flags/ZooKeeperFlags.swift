import CommandSupport

extension ServerFlag.Section {
    static let zooKeeper = Self(title: "ZooKeeper")
}

/// What concerns ZooKeeper's clients. etcd has none of these, so that they have names of their own.
let zooKeeperFlags: [ServerFlag] = [
    ServerFlag(
        name: "listen-zookeeper", section: .zooKeeper, kind: .text, standard: "127.0.0.1:2181",
        help: """
            Addresses to listen on for ZooKeeper clients, as IP:PORT separated by commas. Empty turns the \
            listener off. If this flag is not set and the default port is in use, the server starts without \
            it, unless --apis lists zookeeper. The default does not apply under the name etcd.
            """,
        emptyMeansNone: true),
    ServerFlag(
        name: "zookeeper-tick-time", section: .zooKeeper, kind: .unsigned, standard: "2000",
        help: """
            Length of a ZooKeeper tick in milliseconds (tickTime). By default, clients may request session \
            timeouts from 2 to 20 ticks.
            """),
    ServerFlag(
        name: "zookeeper-min-session-timeout", section: .zooKeeper, kind: .unsigned, standard: "0",
        help: "Minimum ZooKeeper session timeout in milliseconds (minSessionTimeout). 0 means 2 ticks."),
    ServerFlag(
        name: "zookeeper-max-session-timeout", section: .zooKeeper, kind: .unsigned, standard: "0",
        help: "Maximum ZooKeeper session timeout in milliseconds (maxSessionTimeout). 0 means 20 ticks."),
    ServerFlag(
        name: "zookeeper-max-client-connections", section: .zooKeeper, kind: .unsigned, standard: "0",
        help: """
            Maximum number of ZooKeeper connections from one IP address (maxClientCnxns). With 0, only \
            --max-connections-per-address applies.
            """),
    ServerFlag(
        name: "zookeeper-max-request-bytes", section: .zooKeeper, kind: .size, standard: "1048575",
        help: "Maximum size of a ZooKeeper request in bytes (jute.maxbuffer)."),
    ServerFlag(
        name: "zookeeper-max-answer-bytes", section: .zooKeeper, kind: .size, standard: "0",
        help: """
            Maximum size of a ZooKeeper response in bytes. A larger response, such as a long list of \
            children, is replaced by an error. This keeps Java clients from disconnecting and retrying when \
            a response exceeds their jute.maxbuffer. 0 means no limit.
            """),
    ServerFlag(
        name: "zookeeper-4lw-whitelist", section: .zooKeeper, kind: .text, standard: "srvr",
        help: """
            ZooKeeper four-letter commands to allow, separated by commas (4lw.commands.whitelist). * allows \
            all commands. srvr is always allowed, unless the value is empty.
            """,
        emptyMeansNone: true),
    ServerFlag(
        name: "zookeeper-enforce-quota", section: .zooKeeper, kind: .bool, standard: "false",
        help: "Reject ZooKeeper writes that would exceed a hard quota (enforceQuota)."),
    ServerFlag(
        name: "zookeeper-read-only", section: .zooKeeper, kind: .bool, standard: "false",
        help: """
            While this member has no quorum, serve possibly stale reads to ZooKeeper clients that allow \
            read-only mode (readonlymode.enabled).
            """),
    ServerFlag(
        name: "zookeeper-reconfig", section: .zooKeeper, kind: .bool, standard: "false",
        help: """
            Allow membership changes with ZooKeeper's reconfig command (reconfigEnabled). The client needs \
            write permission on /zookeeper/config, which by default only a superuser has.
            """),
    ServerFlag(
        name: "zookeeper-skip-acl", section: .zooKeeper, kind: .bool, standard: "false",
        help: """
            Do not check the ACLs of znodes for this member's ZooKeeper clients (skipACL). Every client can \
            then read and change every znode, and can use reconfig unless another API is secured.
            """),
    ServerFlag(
        name: "zookeeper-mirror", section: .zooKeeper, kind: .text, standard: "",
        help: """
            Key prefix under which world-readable znodes are mirrored as etcd keys, at the same revisions. \
            The value off removes the mirror, and an empty value keeps the cluster's current setting.
            """),
    ServerFlag(
        name: "zookeeper-super-digest", section: .zooKeeper, kind: .text, standard: "",
        help: """
            Credentials of the ZooKeeper superuser, who bypasses all ACLs, as \
            NAME:base64(sha1(NAME:PASSWORD)). Prefer the environment variable or the configuration file, \
            because other users can see the command line.
            """),
    ServerFlag(
        name: "zookeeper-admin-address", section: .zooKeeper, kind: .text, standard: "",
        help: """
            Addresses to listen on for ZooKeeper's AdminServer, as IP:PORT separated by commas. It serves \
            /commands and /metrics over HTTP, or over HTTPS if a zoo.cfg asks for it. Once an API is \
            secured, the commands that change the server or name znodes require an administrator.
            """,
        emptyMeansNone: true),
    ServerFlag(
        name: "zookeeper-admin-snapshot", section: .zooKeeper, kind: .bool, standard: "true",
        help: "Serve the command snapshot on ZooKeeper's AdminServer (admin.snapshot.enabled)."),
    ServerFlag(
        name: "zookeeper-metrics-address", section: .zooKeeper, kind: .text, standard: "",
        help: """
            Addresses that serve ZooKeeper's Prometheus metrics at /metrics, as IP:PORT separated by commas. \
            They have no TLS or authentication.
            """),
]

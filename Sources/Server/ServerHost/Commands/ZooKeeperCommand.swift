import CommandSupport
import Glibc
import ServerConfiguration

/// `synod zookeeper`: from the file that Apache's servers are started with to a running server.
package enum ZooKeeperCommand {
    package static let abstract = "Start a server from a ZooKeeper zoo.cfg file."

    private static var help: String {
        """
        usage: synod zookeeper ZOO.CFG [flags of synod serve]

        \(abstract)

        Flags after the path override the settings in the file. For example, add
        --listen-client-urls and --advertise-client-urls to serve the etcd API too.

        For the flags, run 'synod serve --help'. For the supported zoo.cfg keys, see
        docs/operations/zookeeper.md.

        """
    }

    /// Returns only what a server does not: the exit code where nothing was started.
    package static func run(_ arguments: [String]) -> Int32 {
        let serve = ServeCommand(personality: .zooKeeper)
        if let word = arguments.first, ["help", "-h", "-help", "--help"].contains(word) {
            print(help, terminator: "")
            return 0
        }
        do throws(UsageError) {
            guard let path = arguments.first, !path.hasPrefix("-") else {
                throw UsageError(
                    message: "expected the path of a zoo.cfg, followed by any flags", exitCode: 2)
            }
            let text = try ProcessInput.contents(path)
            let file = try ZooConfiguration(
                text: text, path: path, flags: JVMFlags.properties(in: ProcessInput.environment), .system)
            let inheritance = try file.inheritance()
            let flags = Array(arguments.dropFirst())
            var fromFile: [String: String] = file.flags
            // The cluster admits this server, so the file's servers are not its initial members.
            if flags.contains(where: { ["--join", "-join"].contains($0.prefix { $0 != "=" }) }) {
                (fromFile["initial-cluster"], fromFile["initial-cluster-learners"]) = (nil, nil)
                guard !file.isObserver else {
                    throw UsageError(
                        message: "--join adds a voter, but \(path) makes this server an observer")
                }
            }
            // No other thread runs yet that could read the environment.
            if let path: String = file.properties["java.security.krb5.conf"] {
                setenv("KRB5_CONFIG", path, 1)
            }
            try serve.start(flags, beneath: fromFile) { settings in
                settings.notices = file.notices + settings.notices
                do throws(UsageError) { try applySecurity(of: file, to: &settings) } catch {
                    serve.fail(error)
                }
                // Nothing in the file tells a server that joins from one that begins.
                settings.joinsWhatRuns = true
                let isReconfigurable: Bool = file.isTrue("reconfigEnabled")
                if isReconfigurable { settings.rejoinsAfterRemoval = { isObserver(in: path) } }
                settings.adjust(ZooKeeperFrontend.self) { frontend in
                    frontend.installation.initialConfiguration = JavaProperties.hidingSecrets(in: text)
                    frontend.server.ensemble = file.ensemble
                    frontend.server.allowsSingleVoter = !file.isTrue("standaloneEnabled", standard: true)
                    if isReconfigurable {
                        frontend.dynamicFile = file.properties["dynamicConfigFile"].map(DynamicFile.init)
                    }
                    frontend.inheritance = inheritance
                    frontend.apacheDirectories = file.apacheDirectories
                    frontend.installation.initLimit = file.initLimit
                    frontend.installation.syncLimit = file.syncLimit
                    let address = frontend.adminAddresses.map { "\($0.host):\($0.port)" }.joined()
                    frontend.needsAdminAddresses =
                        file.namesAdminPort || address != file.flags["zookeeper-admin-address"]
                }
            }
        } catch {
            serve.fail(error)
        }
    }

    /// Applies what no flag expresses.
    private static func applySecurity(of file: ZooConfiguration, to settings: inout ServeSettings)
        throws(UsageError)
    {
        settings.notices += JVMFlags.unreadOptions(of: file, in: ProcessInput.environment)
        if settings.zooKeeperFrontend?.logins == nil {
            if file.properties["requireClientAuthScheme"] == "sasl" {
                throw file.fail("requireClientAuthScheme=sasl " + JVMFlags.missingLoginFile)
            }
            if file.properties.entries.contains(where: { $0.value.hasSuffix(".SASLAuthenticationProvider") })
            {
                settings.notices.append(
                    "\(file.path): SASLAuthenticationProvider " + JVMFlags.missingLoginFile)
            }
        }
        // MIT's library skips a missing file without an error.
        if let path: String = file.properties["java.security.krb5.conf"], access(path, R_OK) != 0 {
            settings.notices.append("cannot read \(path), which java.security.krb5.conf names")
        }
        try file.quorum.apply(to: &settings)
        settings.adjust(ZooKeeperFrontend.self) {
            $0.adminEncryption = file.adminEncryption.map { ($0, file.isTrue("admin.forceHttps")) }
        }
    }

    /// Reads the files again, because the dynamic one changes while the server runs.
    private static func isObserver(in path: String) -> Bool {
        let file: ZooConfiguration? = try? ZooConfiguration(
            text: ProcessInput.contents(path), path: path,
            flags: JVMFlags.properties(in: ProcessInput.environment),
            .system)
        return file?.isObserver ?? false
    }
}

import CommandSupport
import ZooKeeperDialect

/// One section of a JAAS file. It is interpreted only when it is used, because the others may belong to other programs.
package struct LoginSection: Sendable {
    struct Module {
        let className: String
        var options: [String: String] = [:]

        var name: Substring { className.split(separator: ".").last ?? "" }
    }

    /// ZooKeeper reads users and passwords from the options itself, so Kafka's modules work in place of its own.
    private static let passwordModules: [Substring] = [
        "DigestLoginModule", "PlainLoginModule", "ScramLoginModule",
    ]
    private static let kerberosModule: Substring = "Krb5LoginModule"

    let name: String
    let path: String
    /// The values for `${NAME}`.
    let properties: [String: String]
    var modules: [Module] = []

    /// For accepting connections. At least one of the two is not empty.
    package func serverCredentials() throws(UsageError) -> (
        passwords: [String: String], kerberos: KerberosLogin?
    ) {
        let kerberos: KerberosLogin? = try kerberosLogin()
        var passwords: [String: String] = [:]
        for module in modules where module.name != Self.kerberosModule {
            for key in module.options.keys where key.hasPrefix("user_") {
                passwords[String(key.dropFirst("user_".count))] = try option(key, of: module)
            }
        }
        if kerberos == nil, passwords.isEmpty {
            throw fail("defines no user; add one such as user_ann=\"secret\"")
        }
        return (passwords, kerberos)
    }

    /// For connecting to other servers, whose Kerberos principal is `service`.
    package func login(service: String) throws(UsageError) -> QuorumLogin {
        if let kerberos: KerberosLogin = try kerberosLogin() {
            guard kerberos.principal != nil else { throw fail("must name one principal instead of *") }
            return .kerberos(kerberos, service: service)
        }
        for module in modules {
            if let user: String = try option("username", of: module),
                let password: String = try option("password", of: module)
            {
                return .digest(user: user, password: password)
            }
        }
        throw fail("needs the options username and password")
    }

    private func kerberosLogin() throws(UsageError) -> KerberosLogin? {
        let others: [Module] = modules.filter { !Self.passwordModules.contains($0.name) }
        guard let module: Module = others.first else { return nil }
        if let unknown: Module = others.first(where: { $0.name != Self.kerberosModule }) {
            throw fail(
                "uses \(unknown.className), but Java classes cannot be loaded; use Krb5LoginModule or DigestLoginModule"
            )
        }
        guard others.count == 1 else {
            throw fail("has several Kerberos modules; use one, with principal=\"*\"")
        }
        guard try option("useKeyTab", of: module)?.lowercased() == "true",
            let keytab: String = try option("keyTab", of: module),
            let principal: String = try option("principal", of: module)
        else {
            throw fail("needs the options useKeyTab=true, keyTab and principal; a ticket cache is not enough")
        }
        do { return try KerberosLogin(keytab: JVMFlags.path(keytab), principal: principal) } catch {
            throw fail("cannot be used: \(error)")
        }
    }

    private func option(_ key: String, of module: Module) throws(UsageError) -> String? {
        guard var rest: Substring = module.options[key]?[...] else { return nil }
        var text: String = ""
        while let start = rest.firstRange(of: "${"), let end = rest[start.upperBound...].firstIndex(of: "}") {
            let property = String(rest[start.upperBound..<end])
            // The message leaves out the property, which may be part of a password.
            guard let value: String = property == "/" ? "/" : properties[property] else {
                throw fail("has a ${...} in \(key) for which SERVER_JVMFLAGS has no -D option")
            }
            text += rest[..<start.lowerBound] + value
            rest = rest[end...].dropFirst()
        }
        return text + rest
    }

    private func fail(_ problem: String) -> UsageError {
        UsageError(message: "\(path): the \(name) section \(problem)")
    }
}

import ConsulDialect
import MessagePack

// The management of ACLs, and the calls with which an agent resolves a token.
extension RPCTranslation {
    private struct ObjectKind {
        let name: String
        let plural: String
        let path: String
        let listPath: String
        /// The field that identifies an object.
        var key: String = "ID"
    }

    private static let kinds: [ObjectKind] = [
        ObjectKind(name: "Token", plural: "Tokens", path: "acl/token", listPath: "acl/tokens"),
        ObjectKind(name: "Policy", plural: "Policies", path: "acl/policy", listPath: "acl/policies"),
        ObjectKind(name: "Role", plural: "Roles", path: "acl/role", listPath: "acl/roles"),
        ObjectKind(
            name: "BindingRule", plural: "BindingRules", path: "acl/binding-rule",
            listPath: "acl/binding-rules"),
        ObjectKind(
            name: "AuthMethod", plural: "AuthMethods", path: "acl/auth-method", listPath: "acl/auth-methods",
            key: "Name"),
    ]
    private static let notFound: String = "ACL not found"

    static func acl(_ name: String, _ arguments: MessagePackValue, in context: Context) -> Self? {
        let token: MessagePackValue = arguments["ACLToken"]
        switch name {
        case "TokenRead" where arguments.text("TokenIDType") == "secret":
            var call = Self(.GET, "acl/token/self", reply: .merged)
            call.request.token = arguments.text("TokenID")
            call.reply.isAbsence = { $0.errorText == notFound }
            // An agent refuses a local token unless it comes from the agent's datacenter.
            return call.transforming {
                .object(["Token": $0, "SourceDatacenter": .text(context.datacenter)])
            }
        case "PolicyResolve":
            return Self(get: "acl/token/self", as: "Policies").with {
                $0.request.lookup = .policies(ids: arguments.texts("PolicyIDs"))
            }
        case "RoleResolve":
            return Self(get: "acl/token/self", as: "Roles").with {
                $0.request.lookup = .roles(ids: arguments.texts("RoleIDs"))
            }
        case "GetPolicy":
            return Self(.GET, "acl/token/self", reply: .merged).with {
                ($0.request.token, $0.request.lookup) = (arguments.text("ACL"), .legacyPolicy)
            }
        case "BootstrapTokens": return Self(.PUT, "acl/bootstrap", arguments.json())
        case "Login": return Self(.POST, "acl/login", arguments["Auth"].json())
        case "Logout": return Self(.POST, "acl/logout", reply: .constant(.bool(true)))
        case "ReplicationStatus": return Self(.GET, "acl/replication")
        case "TokenClone":
            return Self(.PUT, "acl/token/\(token.text("AccessorID"))/clone", token.json().inAPIForm)
        case "TokenSet":
            let isNew: Bool = arguments.isSet("Create") || token.text("AccessorID").isEmpty
            return Self(.PUT, isNew ? "acl/token" : "acl/token/" + token.text("AccessorID"), token.json())
        default:
            return kinds.first { name.hasPrefix($0.name) }.flatMap {
                manage($0, name.dropFirst($0.name.count), arguments)
            }
        }
    }

    private static func manage(_ kind: ObjectKind, _ verb: Substring, _ arguments: MessagePackValue) -> Self?
    {
        let id: String = arguments.text(kind.name + kind.key)
        switch verb {
        case "Read":
            let path: String = id.isEmpty ? "name/" + arguments.text(kind.name + "Name") : id
            // The response has no index if it is the request's own token that is missing.
            return Self(get: "\(kind.path)/\(path)", as: kind.name).with {
                $0.reply.isAbsence = { $0.status == 404 || $0.index != nil && $0.errorText == notFound }
            }
        case "List":
            return Self(get: kind.listPath, as: kind.plural).passing(
                [
                    "policy": "Policy", "role": "Role", "authmethod": "AuthMethod",
                    "servicename": "ServiceName",
                ], of: arguments)
        case "Set":
            let known: String = arguments[kind.name].text(kind.key)
            return Self(
                .PUT, known.isEmpty ? kind.path : "\(kind.path)/\(known)", arguments[kind.name].json())
        // Null is the zero value of both reply types, string and bool. Agents ignore it.
        case "Delete": return Self(.DELETE, "\(kind.path)/\(id)", reply: .constant(.null))
        default: return nil
        }
    }
}

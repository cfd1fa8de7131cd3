import Coordination
import Endpoints
import TextForms

extension ConsoleCall {
    /// Tells the page who the viewer is and what to offer. Before a login it says only how to log in.
    func session() throws -> JSONValue {
        try server.service.read { (view: any OrderedReader) -> JSONValue in
            let logins: [String] = try console.settings.accountProviders.filter {
                try $0.acceptsLogins(in: view) && isServed($0.api.rawValue)
            }.map(\.api.rawValue)
            guard !viewer.needsLogin else { return ["needsLogin": true, "loginAPIs": logins] }
            let inUse: [SpaceID] = try StorageUsage.markedAccountsInUse(in: view)
            let apis: [DataAPI] = DataAPI.allCases.filter {
                viewer.mayUse($0) && (isServed($0.rawValue) || inUse.contains($0.space))
            }
            let limits: [JSONValue.Member] = apis.map {
                .init(name: $0.rawValue, value: console.maxValueBytes(of: $0, on: server).json)
            }
            return [
                "draftOwner": viewer.draftOwner, "maxValueBytes": JSONValue.members(limits),
                "needsLogin": false, "loginAPIs": logins, "principal": viewer.account?.principal,
                "mayAdminister": viewer.mayAdminister,
                "isReadOnly": console.settings.isReadOnly, "apis": apis.map(\.rawValue),
                "release": server.host.configuration.release,
                "cellRoot": viewer.mayUse(.chubby)
                    ? JSONValue(key: try DataAPI.chubby.root(in: view).dropLast()) : "".json,
            ]
        }
    }

    func isServed(_ api: String) -> Bool { server.host.servedAPIs.contains(api) }

    /// The password is the body of the request.
    func logIn() async throws -> JSONValue {
        let (name, password): (String, String) = (
            arguments["name"] ?? "", String(decoding: request.body, as: UTF8.self)
        )
        let api: DataAPI = try api
        guard
            let provider: any AccountProvider = console.settings.accountProviders.first(where: {
                $0.api.rawValue == api.rawValue
            }), isServed(api.rawValue)
        else {
            throw AdminFailure.invalid("\(api.rawValue) has no logins on this member")
        }
        let found: (login: Login, account: Account)? = try await server.checkPassword { [server] in
            try server.service.read { (view: any OrderedReader) in
                guard try provider.acceptsLogins(in: view),
                    let login: Login = try provider.logIn(name: name, password: password, in: view)
                else { return nil }
                return try login.account(view).map { (login, $0) }
            }
        }
        var event = AuditEvent(
            api: "console", action: "login to \(api.rawValue)", address: request.origin.address)
        guard let found else {
            server.audit.loginFailed(event, because: "wrong credentials")
            throw AdminFailure(
                status: 401, api == .consul ? "the token is not valid" : "the name or the password is wrong")
        }
        event.caller = AuditEvent.quoted(found.account.principal)
        server.audit.clientChanged(event)
        return [
            "token": api == .consul
                ? password
                : console.sessions.begin(found.login, isVerified: found.account.isVerified, at: .now())
        ]
    }

    func logOut() -> JSONValue {
        console.sessions.end(request.bearerToken)
        return [:]
    }
}

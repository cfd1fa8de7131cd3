import CommandSupport

// Accessors for the flags that hold addresses.
extension FlagValues {
    /// URLs to listen on. Only an address can be bound: a name could mean several, or another machine.
    package func addresses(_ flag: String) throws(UsageError) -> [ServerURL] {
        let urls = try ServerURL.list(self[flag])
        if let url = urls.first(where: { !$0.canBeBound }) {
            throw UsageError(message: "--\(flag): expected IP in URL for binding (\(url.text))")
        }
        return urls
    }

    /// URLs that others are told to call.
    package func advertised(_ flag: String) throws(UsageError) -> [ServerURL] {
        let urls = try ServerURL.list(self[flag])
        if let url = urls.first(where: { $0.host.isEmpty && $0.socketPath == nil }) {
            throw UsageError(message: "--\(flag): unexpected empty host (\(url.text))")
        }
        return urls
    }

    /// `HOST:PORT,HOST:PORT`; the host is an IP address.
    package func socketAddresses(_ flag: String) throws(UsageError) -> [ServerURL] {
        var urls: [ServerURL] = []
        for piece in list(flag) {
            let url = try ServerURL("http://" + piece)
            guard url.canBeBound else {
                throw UsageError(message: "--\(flag): expected an IP address (\(piece))")
            }
            urls.append(url)
        }
        return urls
    }

}

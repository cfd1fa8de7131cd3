import CommandSupport
import TextForms

// Values in the forms that several settings have.
extension FlagValues {
    /// URLs to listen on. Only an address can be bound: a name could mean several, or another machine.
    func addresses(_ flag: String) throws(UsageError) -> [ServerURL] {
        let urls = try ServerURL.list(self[flag])
        if let url = urls.first(where: { !$0.canBeBound }) {
            throw UsageError(message: "--\(flag): expected IP in URL for binding (\(url.text))")
        }
        return urls
    }

    /// URLs that others are told to call.
    func advertised(_ flag: String) throws(UsageError) -> [ServerURL] {
        let urls = try ServerURL.list(self[flag])
        if let url = urls.first(where: { $0.host.isEmpty && $0.socketPath == nil }) {
            throw UsageError(message: "--\(flag): unexpected empty host (\(url.text))")
        }
        return urls
    }

    /// `HOST:PORT,HOST:PORT`; the host is an IP address.
    func socketAddresses(_ flag: String) throws(UsageError) -> [ServerURL] {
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

    func number(_ flag: String) throws(UsageError) -> Int {
        guard let number = UInt32(self[flag]) else {
            throw UsageError(message: "--\(flag)=\(self[flag]) is too large; the maximum is \(UInt32.max)")
        }
        return Int(number)
    }

    /// Nil for zero, which is how these flags say never.
    func duration(_ flag: String) -> Duration? {
        let nanoseconds = GoDuration.nanoseconds(self[flag]) ?? 0
        return nanoseconds > 0 ? .nanoseconds(nanoseconds) : nil
    }

    func isTrue(_ flag: String) -> Bool { GoSyntax.bool(self[flag]) == true }

    /// What stands between commas or line ends.
    func list(_ flag: String) -> [String] { SettingList.items(self[flag]) }
}

extension ServerURL {
    /// Parses addresses of the form `HOST:PORT` or `unix://PATH`. Error messages name `setting`.
    package static func httpAddresses(_ texts: [String], _ setting: String) throws(UsageError) -> [ServerURL]
    {
        try texts.map { text throws(UsageError) in
            let url = try ServerURL(text.hasPrefix("unix://") ? text : "http://" + text)
            guard url.canBeBound else {
                throw UsageError(message: "\(setting): expected an IP address (\(text))")
            }
            return url
        }
    }

    package static func unbracketed(_ host: String) -> String {
        host.hasPrefix("[") && host.hasSuffix("]") ? String(host.dropFirst().dropLast()) : host
    }
}

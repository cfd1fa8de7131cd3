import CommandSupport
import Runtime
import ServerConfiguration

extension ServerOptions {
    /// The options that a server would start with, for the commands that prepare its data directory.
    package init(_ values: FlagValues, personality: Personality) throws(UsageError) {
        self = try ServeSettings(values, personality: personality).server
    }
}

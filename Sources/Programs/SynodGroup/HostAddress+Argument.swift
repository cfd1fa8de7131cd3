import ArgumentParser
import Hosting

extension HostAddress: ExpressibleByArgument {
    public init?(argument: String) { self.init(argument) }
}

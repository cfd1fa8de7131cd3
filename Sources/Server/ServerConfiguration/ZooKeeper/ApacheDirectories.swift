/// Where an Apache ZooKeeper has left its data.
package struct ApacheDirectories: Equatable, Sendable {
    package let data: String
    /// Nil unless a zoo.cfg or a flag says where its transaction logs are.
    package let log: String?

    package init(data: String, log: String?) { (self.data, self.log) = (data, log) }
}

import Hosting

/// Loopback addresses at which nobody listens, for a test that names an address before it listens there or after it has
/// closed it.
///
/// A port that the kernel has chosen would not do: once it is closed, a concurrent test that binds port 0 can get it.
func unusedAddresses(_ count: Int) -> [HostAddress] {
    let network = "127.\(Int.random(in: 1...250)).\(Int.random(in: 1...250))"
    let first = Int.random(in: 1...250 - count)
    return (first..<first + count).map { HostAddress("\(network).\($0)", 7000) }
}

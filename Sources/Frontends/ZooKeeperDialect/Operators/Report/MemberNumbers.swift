import Coordination

/// The numbers by which ZooKeeper's operators know the members: those in names such as `server.3`, as a server that was
/// started from a zoo.cfg or taken in by `reconfig` has one, and for all others the least that are free, in the order of
/// their ids.
struct MemberNumbers {
    let all: [(number: Int, member: ServiceMember)]

    /// Passed over is who has just been taken in, and of whom nobody knows more than that.
    ///
    /// `known`: the numbers that members have got before, which those keep whose names say nothing.
    init(_ members: [ServiceMember], known: [EnsembleServer] = []) {
        let members = members.filter { !$0.peerURLs.isEmpty }
        func claim(_ member: ServiceMember) -> Int? {
            Self.number(in: member.name)
                ?? known.first { $0.isAt(member.peerURLs) }.map { Int($0.number) }
        }
        let claims = members.compactMap(claim)
        let taken = claims.filter { number in claims.count { $0 == number } == 1 }
        var next = 0
        all = members.sorted { $0.id < $1.id }.map { member in
            if let number = claim(member), taken.contains(number) { return (number, member) }
            repeat { next += 1 } while taken.contains(next)
            return (next, member)
        }.sorted { $0.number < $1.number }
    }

    subscript(id: UInt64) -> Int? { all.first { $0.member.id == id }?.number }

    private static func number(in name: String) -> Int? {
        name.hasPrefix("server.") ? Int(name.dropFirst("server.".count)) : nil
    }
}

extension ServiceMember {
    /// Host and port of the first URL at which other members reach this one; a host of IPv6 has its brackets.
    var peerAddress: (host: String, port: Int) { peerAddresses.first ?? ("", 0) }

    var peerAddresses: [(host: String, port: Int)] {
        peerURLs.map { url in
            var rest = url[...]
            if let scheme = rest.firstRange(of: "://") { rest = rest[scheme.upperBound...] }
            rest = rest.prefix { $0 != "/" }
            guard let colon = rest.lastIndex(of: ":"), let port = Int(rest[rest.index(after: colon)...])
            else {
                return (String(rest), 0)
            }
            return (String(rest[..<colon]), port)
        }
    }
}

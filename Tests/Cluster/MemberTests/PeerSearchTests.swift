import Automata
import Testing

@testable import Member

@Suite("Members at new addresses") struct PeerSearchTests {
    private let a = ProcessID(1)
    private let b = ProcessID(2)
    private let c = ProcessID(3)

    private func at(_ seconds: UInt64) -> Instant { .zero + .seconds(seconds) }
    private var isolated: PeerSearch.Connectivity { .init(hasLeader: false, missing: [b, c]) }

    private func started(at address: String) -> PeerSearch {
        var search = PeerSearch(own: a, advertised: [address], timeout: .seconds(2))
        search.use(
            zip([a, b, c], ["a", "b", "c"]).map { .init(id: $0, name: $1, peerURLs: [$1]) }, at: .zero)
        _ = search.observe(isolated, at: .zero)
        return search
    }

    @Test("a member that has not moved dials at once, and searches only while something stays wrong")
    func unmoved() {
        var search = started(at: "a")
        #expect(search.mayDial)
        let needs = [
            search.observe(isolated, at: at(0)), search.observe(isolated, at: at(1)),
            search.observe(.init(hasLeader: true, missing: [c]), at: at(2)),
            search.observe(.init(hasLeader: true, missing: []), at: at(3)),
        ]
        #expect(needs == [false, true, true, false])
    }

    @Test(
        "a member that has moved dials once the check for its original has ended",
        arguments: ["denied", "probed", "timeout"])
    func pause(end: String) {
        var search = started(at: "new")
        let probed = search.startProbes(listed: [], at: .zero)
        _ = search.onDuplicateCheck(by: b, foundDuplicate: false)
        _ = search.observe(isolated, at: at(1))
        #expect(!search.mayDial)
        if end == "denied" { _ = search.onDuplicateCheck(by: c, foundDuplicate: false) }
        for address in probed where end == "probed" { search.endProbe(of: address, at: at(1)) }
        _ = search.observe(isolated, at: at(end == "timeout" ? 2 : 1))
        #expect(search.mayDial)
    }

    @Test("each address has one probe at a time, and the probes are limited")
    func probes() {
        var search = started(at: "a")
        search.learn(["y"])
        #expect(search.startProbes(listed: ["b", "x"], at: at(1)) == ["a", "b", "c", "x", "y"])
        search.endProbe(of: "b", at: at(1))
        #expect(search.startProbes(listed: [], at: at(1)) == [])
        #expect(search.startProbes(listed: [], at: at(2)) == ["b"])
        #expect(
            search.startProbes(listed: (0..<500).map(String.init), at: at(2)).count == PeerSearch.addressLimit
                - 5)
    }

    @Test("a member is located where it answers, until another one or nobody answers there")
    func locations() {
        var search = started(at: "a")
        _ = search.onAnswer(from: b, at: "x")
        #expect(search.location(of: b) == "x")
        _ = search.onAnswer(from: c, at: "x")
        #expect(search.location(of: b) == nil && search.location(of: c) == "x")
        _ = search.onAnswer(from: nil, at: "x")
        #expect(search.location(of: c) == nil)
        _ = search.observe(.init(hasLeader: true, missing: [c]), at: at(1))
        _ = search.onAnswer(from: b, at: "copy of a connected member")
        #expect(search.location(of: b) == nil)
    }

    @Test(
        "the recorded address is preferred, whichever answers first", arguments: [["x", "b"], ["b", "x"]])
    func recordedAddressWins(answers: [String]) {
        var search = started(at: "a")
        for address in answers { _ = search.onAnswer(from: b, at: address) }
        #expect(search.location(of: b) == "b")
    }

    @Test(
        "a process gives way only to the established one, and only until it has had a leader",
        arguments: [false, true])
    func duplicates(hadLeader: Bool) {
        var search = started(at: "new")
        _ = search.observe(.init(hasLeader: hadLeader, missing: []), at: at(1))
        _ = search.observe(isolated, at: at(2))
        let stops = [
            search.onAnswer(from: a, at: "x"), search.onAnswer(from: a, at: "a"),
            search.onDuplicateCheck(by: b, foundDuplicate: true),
        ]
        #expect(stops == [false, !hadLeader, !hadLeader])
    }

    @Test("https is recorded when the transition is over, and a transition does not take it back")
    func schemes() {
        func urls(_ recorded: String, _ advertised: String, inTransition: Bool) -> [String]? {
            AddressChange(recorded: [recorded], advertised: [advertised], acceptsPlaintext: inTransition)?
                .urls
        }
        #expect(urls("http://a:1", "https://a:1", inTransition: true) == nil)
        #expect(urls("http://a:1", "https://b:1", inTransition: true) == ["http://b:1"])
        #expect(urls("http://a:1", "https://a:1", inTransition: false) == ["https://a:1"])
        #expect(urls("https://a:1", "https://b:1", inTransition: true) == ["https://b:1"])
    }

    @Test("outdated flags, default flags and duplicates do not change the member list")
    func evidence() {
        let isJustified = AddressChange.isJustified
        #expect(isJustified(false, .thisProcess, .elsewhere) && isJustified(true, .elsewhere, .elsewhere))
        #expect(!isJustified(false, .elsewhere, .elsewhere) && !isJustified(true, .elsewhere, .thisProcess))
        #expect(
            !isJustified(false, .thisProcess, .thisProcess) && !isJustified(true, .thisProcess, .duplicate))
        let usable = ["localhost", "0.0.0.0", "b"].filter {
            AddressChange.isUsable(
                [.init(host: $0, isSecure: false)], for: [.init(host: "a", isSecure: false)])
        }
        #expect(usable == ["b"])
    }
}

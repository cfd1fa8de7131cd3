import Automata
import Foundation
import HostingTLS
import Synchronization
import Testing

@testable import Hosting

@Suite("Encryption between hosts", .serialized) struct EncryptionTests {
    private final class Notices: Sendable {
        private let heard = Mutex([String]())
        var all: [String] { heard.withLock { $0 } }
        func hear(_ sentence: String) { heard.withLock { $0.append(sentence) } }

        /// Each side learns of a refusal when it does: the other may know first.
        func have(_ words: String) async throws -> Bool {
            for _ in 0..<500 where !all.contains(where: { $0.contains(words) }) {
                try await Task.sleep(for: .milliseconds(10))
            }
            return all.contains { $0.contains(words) }
        }
    }

    private func settings(_ encryption: HostEncryption?, _ notices: Notices = Notices()) -> HostSettings {
        var settings = HostSettings(cluster: "secret", listening: "127.0.0.1:0")
        settings.encryption = encryption
        settings.notice = { notices.hear($0) }
        return settings
    }

    /// Multicasts from the second to the first.
    private func talk(_ first: Group, _ second: Group, _ word: String) async throws {
        try await second.multicast(Payload(word))
        for await event in first.events {
            if case .delivered(_, let payload) = event {
                #expect("\(payload)" == word)
                return
            }
        }
    }

    @Test(
        "members with certificates of one authority hear each other, and renewed ones are used without a restart"
    )
    func together() async throws {
        let authority = try Authority()
        let first = try await Group.join(settings(try authority.encryption(of: "anna")), seeds: [])
        let seeds = [try await first.address]
        let second = try await Group.join(settings(try authority.encryption(of: "bob")), seeds: seeds)
        try await talk(first, second, "hello")
        // The first shows one that has expired from now on.
        _ = try authority.encryption(of: "anna", end: "20210101000000Z")
        await #expect(throws: HostError.refused(seeds[0], "the peer's certificate has expired")) {
            try await Group.join(settings(try authority.encryption(of: "carol")), seeds: seeds)
        }
        _ = try authority.encryption(of: "anna")
        let third = try await Group.join(settings(try authority.encryption(of: "carol")), seeds: seeds)
        try await talk(first, third, "again")
        for group in [first, second, third] { await group.close() }
    }

    private enum Stranger: CaseIterable {
        case inTheClear, ofAnotherAuthority, expired
    }

    @Test("who does not belong is told why, and so is whom it called", arguments: Stranger.allCases)
    private func strangers(stranger: Stranger) async throws {
        let (authority, other, notices) = (try Authority(), try Authority(), Notices())
        let first = try await Group.join(settings(try authority.encryption(of: "anna"), notices), seeds: [])
        let address = try await first.address
        let (encryption, reason, notice) =
            switch stranger {
            case .inTheClear: (nil as HostEncryption?, "the peer requires TLS", "does not use TLS")
            case .ofAnotherAuthority:
                (
                    try other.encryption(of: "mallory"),
                    "the peer's certificate is not signed by a trusted CA",
                    "the peer rejected this process's certificate"
                )
            case .expired:
                (
                    try authority.encryption(of: "mallory", end: "20210101000000Z"),
                    "the peer rejected this process's certificate: certificate expired",
                    "the peer's certificate has expired"
                )
            }
        await #expect(throws: HostError.refused(address, reason)) {
            try await Group.join(settings(encryption), seeds: [address])
        }
        #expect(try await notices.have(notice), "\(notices.all)")
        await first.close()
    }

    @Test("who encrypts is told that a host does not")
    func clear() async throws {
        let (authority, notices) = (try Authority(), Notices())
        let first = try await Group.join(settings(nil, notices), seeds: [])
        let address = try await first.address
        await #expect(throws: HostError.refused(address, "the peer does not use TLS")) {
            try await Group.join(settings(try authority.encryption(of: "anna")), seeds: [address])
        }
        #expect(try await notices.have("the peer uses TLS, but this process does not"), "\(notices.all)")
        await first.close()
    }

    @Test("files that are missing, or are not of each other, are told of at once")
    func files() async throws {
        let authority = try Authority()
        // Of the authority, and not of anna.
        let mixed = try authority.encryption(of: "anna", key: authority.keyPath)
        await #expect(throws: HostError.self) { try await Group.join(settings(mixed), seeds: []) }
        let missing = try authority.encryption(of: "anna", key: "/nowhere")
        await #expect(
            throws: HostError.unusableFile("open /nowhere: No such file or directory")
        ) { try await Group.join(settings(missing), seeds: []) }
    }
}

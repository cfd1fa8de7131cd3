import Automata
import ConsulWire
import Coordination
import Testing
import TextForms

@testable import ConsulNode

@Suite("An agent's own state") struct LocalStateTests {
    private let api = LocalState.Origin(source: .api, token: "t")

    private func check(_ id: String, of service: String = "", ttl: UInt64 = 0) -> CatalogCheck {
        var check = CatalogCheck(id: id)
        (check.serviceID, check.span, check.status) = (service, ttl, CatalogCheck.passing)
        return check
    }

    /// What the catalog does with a change, written as simply as possible.
    private func apply(_ change: NodeChange, to catalog: inout CatalogNodeState) {
        switch change {
        case .register(let service, let checks):
            if let service {
                catalog.services = catalog.services.filter { $0.id != service.id } + [service]
            }
            for check in checks
            where check.serviceID.isEmpty || catalog.services.contains(where: { $0.id == check.serviceID }) {
                catalog.checks = catalog.checks.filter { $0.id != check.id } + [check.catalogForm]
            }
        case .removeService(let id):
            catalog.services.removeAll { $0.id == id }
            catalog.checks.removeAll { $0.serviceID == id }
        case .removeCheck(let id): catalog.checks.removeAll { $0.id == id }
        case .update: break
        }
    }

    private func randomChange(_ random: inout SeededNumbers) -> NodeChange {
        let (service, id) = (
            "s\(Int.random(in: 0..<3, using: &random))", "c\(Int.random(in: 0..<5, using: &random))"
        )
        switch Int.random(in: 0..<6, using: &random) {
        case 0, 1:
            var value = CatalogService(id: service, name: "web")
            value.port = .random(in: 0..<3, using: &random)
            return .register(value, Bool.random(using: &random) ? [check(id, of: service, ttl: 50)] : [])
        case 2: return .register(nil, [check(id, of: Bool.random(using: &random) ? service : "", ttl: 50)])
        case 3: return .removeService(service)
        case 4: return .removeCheck(id)
        default:
            return .update(
                check: id, status: Bool.random(using: &random) ? "warning" : "passing", output: service)
        }
    }

    private func contents(of state: LocalState) -> Set<String> {
        contents(
            of: CatalogNodeState(
                services: state.services.values.map(\.value),
                checks: state.checks.values.map(\.value.catalogForm)))
    }

    private func contents(of catalog: CatalogNodeState) -> Set<String> {
        Set(
            (catalog.services.map { JSONValue.service($0) } + catalog.checks.map(\.plan)).map {
                String(decoding: $0.encoded(), as: UTF8.self)
            })
    }

    @Test(
        "the catalog equals the state after a sync, whatever was interrupted or changed by others",
        arguments: 0..<50)
    func converges(seed: UInt64) throws {
        var random = SeededNumbers(seed: seed)
        var (state, catalog) = (LocalState(), CatalogNodeState())
        var wasInterrupted = false
        for _ in 0..<100 {
            for _ in 0..<Int.random(in: 1...4, using: &random) {
                state.apply(randomChange(&random), from: api, at: 0)
            }
            let isChangedByOthers = Int.random(in: 0..<5, using: &random) == 0
            if isChangedByOthers { apply(randomChange(&random), to: &catalog) }
            // `CatalogSync` compares in both cases, and requests may arrive before it sends.
            if isChangedByOthers || wasInterrupted {
                _ = state.compare(with: catalog)
                state.apply(randomChange(&random), from: api, at: 0)
            }
            let steps = state.takeSteps().flatMap(\.self)
            let sent =
                Bool.random(using: &random) ? steps.count : Int.random(in: 0...steps.count, using: &random)
            for step in steps[..<sent] { apply(step.change, to: &catalog) }
            for step in steps[sent...] { state.putBack(step) }
            wasInterrupted = sent < steps.count
            guard !wasInterrupted else { continue }
            try #require(contents(of: catalog) == contents(of: state))
            _ = state.compare(with: catalog)
            try #require(!state.hasPending)
        }
    }

    @Test("the records of a state file give the same state, also after they are compacted", arguments: 0..<20)
    func replays(seed: UInt64) throws {
        var random = SeededNumbers(seed: seed)
        var (state, bytes) = (LocalState(), [UInt8]())
        for time in Int64(0)..<60 {
            let change = randomChange(&random)
            state.apply(change, from: api, at: time)
            bytes += StateFile.line(StoredState.record([change], from: api, at: time))
        }
        for _ in 0..<2 {
            var stored = StoredState()
            let (records, condition) = StateFile.records(in: bytes)
            for record in records { try stored.replay(record, now: 100) }
            #expect(condition == .intact && contents(of: stored.local) == contents(of: state))
            #expect(stored.local.checks.mapValues(\.expiry) == state.checks.mapValues(\.expiry))
            #expect(stored.local.services.values.allSatisfy { $0.origin == api })
            bytes = stored.records.flatMap(StateFile.line)
        }
    }

    @Test("every changed byte and every cut within a line is noticed")
    func damage() {
        let lines = ["a", "b"].map {
            StateFile.line(StoredState.record([.removeCheck($0)], from: api, at: 1))
        }
        let bytes = lines.flatMap(\.self)
        for place in bytes.indices {
            var changed = bytes
            changed[place] ^= 0x20
            #expect(StateFile.records(in: changed).condition != .intact)
            let isWhole = [0, lines[0].count].contains(place)
            #expect(StateFile.records(in: Array(bytes[..<place])).condition == (isWhole ? .intact : .torn))
        }
    }

    @Test("the checks of a large service are sent in batches")
    func batches() {
        var (state, catalog) = (LocalState(), CatalogNodeState())
        var checks = (0..<30).map { check("c\($0)", of: "s") }
        for index in checks.indices { checks[index].notes = String(repeating: "n", count: 4000) }
        state.apply(.register(CatalogService(id: "s", name: "web"), checks), from: api, at: 0)
        let phases = state.takeSteps()
        for step in phases.joined() { apply(step.change, to: &catalog) }
        #expect(phases.map(\.count) == [1, 2] && catalog.checks.count == 30)
    }

    @Test("a renewed TTL needs no write, and one that runs out does")
    func ttl() {
        var state = LocalState()
        state.apply(.register(nil, [check("c", ttl: 50)]), from: api, at: 0)
        _ = state.takeSteps()
        state.apply(.update(check: "c", status: "passing", output: ""), from: api, at: 40)
        #expect(!state.hasPending)
        #expect(state.expirations(at: 89) == [])
        #expect(state.expirations(at: 90) == [.update(check: "c", status: "critical", output: "TTL expired")])
    }

    @Test(
        "an agent without state takes over the catalog's items, except those that it has removed or replaced")
    func adoption() {
        var (state, own) = (LocalState(), CatalogService(id: "own", name: "new"))
        state.apply(.register(own, []), from: api, at: 0)
        state.apply(.removeService("removed"), from: api, at: 0)
        own.name = "old"
        let services = [own, CatalogService(id: "removed", name: "a"), CatalogService(id: "kept", name: "b")]
        let checks = [check("c", of: "kept", ttl: 9).catalogForm, check("d", of: "removed")]
        for (change, origin) in state.adoption(of: CatalogNodeState(services: services, checks: checks)) {
            state.apply(change, from: origin, at: 0)
        }
        #expect(state.services.values.map(\.value.name).sorted() == ["b", "new"])
        #expect(state.checks.values.map(\.value) == [check("c", of: "kept", ttl: 9)])
    }
}

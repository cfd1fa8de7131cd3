import Testing

@Suite("Programs") struct ProgramTests {
    private let floors = Floors.package

    /// The modules of this package that a program links, directly or through others.
    private func linked(by program: String) throws -> [Floors.Floor] {
        var found = [try #require(floors[program])]
        var next = 0
        while next < found.count {
            found += found[next].uses.filter { name in !found.contains { $0.name == name } }
                .compactMap { floors[$0] }
            next += 1
        }
        return Array(found.dropFirst())
    }

    @Test("synod links no module of the lab, the simulators or the groups")
    func server() throws {
        let groupProtocols = ["GroupCommunication", "Multicast", "GlobalSnapshot", "RollbackRecovery"]
        let modules = try linked(by: "synod")
        #expect(modules.contains { $0.name == "Paxos" })
        let foreign = modules.filter {
            ["Lab", "Simulators", "Groups"].contains($0.folder) || groupProtocols.contains($0.name)
        }
        #expect(foreign.map(\.name) == [])
    }

    @Test("synod-group links no module of the server, its clients, the lab or the simulators")
    func group() throws {
        let modules = try linked(by: "SynodGroup")
        #expect(modules.contains { $0.name == "Multicast" })
        let foreign = modules.filter { !["Base", "Protocols", "Network", "Groups"].contains($0.folder) }
        #expect(foreign.map(\.name) == [])
    }
}

import Coordination
import Testing

@testable import ConsulDialect

@Suite("Events over HTTP") struct EventRequestTests {
    @Test("an event is told to who waits for its name, and its id says from where on to wait")
    func told() throws {
        let world = try ConsulWorld()
        _ = try world.ask("PUT", "/v1/event/fire/first")
        let waiting = try world.client()
        try waiting.ask("GET", "/v1/event/list?name=deploy&index=1")
        _ = try world.ask("PUT", "/v1/event/fire/other")
        #expect(try waiting.answer() == nil)
        let fired = try world.ask("PUT", "/v1/event/fire/deploy", "1.2.3")
        #expect(fired.status == 200 && fired.body.contains(#""Payload":"MS4yLjM=""#))
        let told = try #require(try waiting.answer())
        #expect(told.body == "[" + fired.body.replacing(#""LTime":0"#, with: #""LTime":4"#) + "]")
        let id = try #require(UniqueID(fired.body.dropFirst(7).prefix(36)))
        #expect(id.high ^ id.low == UInt64(told.index))
    }

    @Test("a service gets only the events that are fired after its registration")
    func laterService() throws {
        let world = try ConsulWorld()
        _ = try world.ask("PUT", "/v1/event/fire/early?service=web")
        #expect(try world.ask("PUT", "/v1/agent/service/register", #"{"Name":"web"}"#).status == 200)
        _ = try world.ask("PUT", "/v1/event/fire/late?service=web")
        let body = try world.ask("GET", "/v1/event/list").body
        #expect(body.contains("late") && !body.contains("early"))
    }

    @Test("an event for others is not told here, and only the last ones are remembered")
    func filtered() throws {
        let world = try ConsulWorld()
        for path in ["deploy?node=nobody", "deploy?service=none"] {
            #expect(try world.ask("PUT", "/v1/event/fire/\(path)").status == 200)
        }
        #expect(try world.ask("GET", "/v1/event/list").body == "[]")
        _ = try world.ask("PUT", "/v1/event/fire/mine?node=def.*&service=consul")
        #expect(try world.ask("GET", "/v1/event/list").body.contains("mine"))
        for _ in 0..<256 { _ = try world.ask("PUT", "/v1/event/fire/more") }
        let body = try world.ask("GET", "/v1/event/list").body
        #expect(!body.contains("mine") && body.ranges(of: "more").count == 256)
    }
}

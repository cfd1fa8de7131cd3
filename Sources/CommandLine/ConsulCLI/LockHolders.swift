import CommandSupport
import ConsulDialect

/// A lock as Consul's clients keep one: who uses them and who uses this share it.
protocol LockHolders: Sendable {
    /// How a session ends what it holds.
    static var behavior: String { get }

    /// Whether the session holds it from now on. Where it does not, this may look so long for a change.
    func acquire(waiting milliseconds: Int) throws -> Bool
    /// Whether it still does, after a change or that time.
    func isHeld(waiting milliseconds: Int) throws -> Bool
    /// Gives it back, and removes what nobody uses. Returns whether somebody does.
    func release() throws -> Bool
}

/// A lock for one: the session of a key.
struct SoleHolder: LockHolders {
    static let behavior = "release"
    /// By which clients know what the key is for.
    private static let mark = "3304740253564472344"

    let key: String
    let session: String
    let caller: ConsulCaller

    private var path: String { "kv/\(ConsulCaller.escaped(key))" }

    private func look(_ query: [(String, String)] = []) throws -> (pair: JSONValue, index: String) {
        let reply = try caller.find(path, [("consistent", "")] + query)
        return (try ConsulCaller.json(reply.body).elements.first ?? .null, reply.index)
    }

    func acquire(waiting milliseconds: Int) throws -> Bool {
        let (pair, index) = try look()
        if pair != .null, pair.string("Flags") != Self.mark {
            throw UsageError(message: "Existing key does not match lock use")
        }
        let holder = pair.string("Session")
        if holder == session { return true }
        if holder.isEmpty {
            let taken = try caller.ask(path, .PUT, [("acquire", session), ("flags", Self.mark)])
            if taken.text.hasPrefix("true") { return true }
        }
        // A delay after a holder that was lost ends without a change.
        _ = try look([
            ("index", index), ("wait", "\(holder.isEmpty ? min(1000, milliseconds) : milliseconds)ms"),
        ])
        return false
    }

    func isHeld(waiting milliseconds: Int) throws -> Bool {
        let (pair, index) = try look()
        guard pair.string("Session") == session else { return false }
        return try look([("index", index), ("wait", "\(milliseconds)ms")]).pair.string("Session") == session
    }

    func release() throws -> Bool {
        _ = try caller.ask(path, .PUT, [("release", session), ("flags", Self.mark)])
        let pair = try look().pair
        guard pair != .null else { return false }
        guard pair.string("Session").isEmpty else { return true }
        return try !caller.ask(path, .DELETE, [("cas", pair.string("ModifyIndex"))]).text.hasPrefix("true")
    }
}

/// A lock for several: each has a key of its own, and the list of those that hold it is in another.
struct SeveralHolders: LockHolders {
    static let behavior = "delete"
    private static let mark = "16210313421097356768"

    let prefix: String
    let limit: Int
    let session: String
    let caller: ConsulCaller

    private var list: String { "\(prefix)/.lock" }
    private var own: String { "kv/\(ConsulCaller.escaped("\(prefix)/\(session)"))" }

    private struct State {
        var holders: [String] = []
        /// Zero where there is no list yet.
        var modified = "0"
        var index = "1"
    }

    /// Those whose sessions are gone hold nothing.
    private func look(_ query: [(String, String)] = []) throws -> State {
        let reply = try caller.find(
            "kv/\(ConsulCaller.escaped(prefix))/", [("recurse", ""), ("consistent", "")] + query)
        let pairs = try ConsulCaller.json(reply.body).elements
        var state = State(index: reply.index)
        guard let pair = pairs.first(where: { $0.string("Key") == list }) else { return state }
        guard pair.string("Flags") == Self.mark else {
            throw UsageError(message: "Existing key does not match semaphore use")
        }
        state.modified = pair.string("ModifyIndex")
        let content = try ConsulCaller.json(try pair.decodedValue())
        guard content.string("Limit") == "\(limit)" else {
            throw UsageError(
                message: "Semaphore limit conflict (lock: \(content.string("Limit")), local: \(limit))")
        }
        let alive = Set(pairs.map { $0.string("Session") })
        state.holders = (content["Holders"]?.fields ?? []).map(\.name).filter(alive.contains)
        return state
    }

    private func write(_ holders: [String], over state: State) throws -> Bool {
        let members = holders.map { JSONValue.Member(name: $0, value: .flag(true)) }
        let content = JSONValue.object(["Limit": .number(limit), "Holders": .members(members)])
        let reply = try caller.ask(
            "kv/\(ConsulCaller.escaped(list))", .PUT, [("cas", state.modified), ("flags", Self.mark)],
            body: content.encoded())
        return reply.text.hasPrefix("true")
    }

    func acquire(waiting milliseconds: Int) throws -> Bool {
        guard try caller.ask(own, .PUT, [("acquire", session), ("flags", Self.mark)]).text.hasPrefix("true")
        else {
            throw UsageError(message: "failed to make contender entry")
        }
        let state = try look()
        if state.holders.contains(session) { return true }
        guard state.holders.count < limit else {
            _ = try look([("index", state.index), ("wait", "\(milliseconds)ms")])
            return false
        }
        return try write(state.holders + [session], over: state)
    }

    func isHeld(waiting milliseconds: Int) throws -> Bool {
        let state = try look()
        guard state.holders.contains(session) else { return false }
        return try look([("index", state.index), ("wait", "\(milliseconds)ms")]).holders.contains(session)
    }

    func release() throws -> Bool {
        while true {
            let state = try look()
            let others = state.holders.filter { $0 != session }
            guard try state.modified == "0" || write(others, over: state) else { continue }
            _ = try caller.ask(own, .DELETE)
            let left = try look()
            guard left.holders.isEmpty, left.modified != "0" else { return !left.holders.isEmpty }
            return try !caller.ask(
                "kv/\(ConsulCaller.escaped(list))", .DELETE, [("cas", left.modified)]
            ).text.hasPrefix("true")
        }
    }
}

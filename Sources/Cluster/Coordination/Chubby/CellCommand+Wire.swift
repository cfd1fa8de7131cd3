import ChubbyProtocol
import ProtobufWire

// In the log: the epoch, a tag, and the fields of the action in their order.
extension CellCommand {
    private enum Tag: UInt8 {
        case beginEpoch = 1
        case setLongestLease, beginSession, endSessions, write, release, endDelay, summon
    }

    package func encoded() -> [UInt8] {
        var encoder = CommandEncoder(capacity: 64)
        encoder.write(epoch)
        switch action {
        case .summon: encoder.write(Tag.summon.rawValue)
        case .beginEpoch(let member, let master, let key, let rules, let lease):
            encoder.write(Tag.beginEpoch.rawValue)
            encoder.write(member)
            encoder.write(master)
            encoder.write(key.encoded)
            encoder.write(rules.encoded)
            encoder.write(lease)
        case .setLongestLease(let millis):
            encoder.write(Tag.setLongestLease.rawValue)
            encoder.write(millis)
        case .beginSession(let principal, let keepsWhenIdle):
            encoder.write(Tag.beginSession.rawValue)
            encoder.write(principal)
            encoder.write(flag: keepsWhenIdle)
        case .endSessions(let sessions, let haveFailed):
            encoder.write(Tag.endSessions.rawValue)
            encoder.write(sessions) { $0.write($1) }
            encoder.write(flag: haveFailed)
        case .write(let write):
            encoder.write(Tag.write.rawValue)
            write.encode(to: &encoder)
        case .release(let handle, let hasFailed):
            encoder.write(Tag.release.rawValue)
            encoder.write(handle.session)
            encoder.write(handle.number)
            encoder.write(flag: hasFailed)
        case .endDelay(let path, let number):
            encoder.write(Tag.endDelay.rawValue)
            encoder.write(path.bytes)
            encoder.write(number)
        }
        return encoder.bytes
    }

    package init(decoding payload: UnsafeRawBufferPointer, version: UInt8) throws {
        var decoder = CommandDecoder(payload)
        epoch = try decoder.number()
        switch Tag(rawValue: try decoder.byte()) {
        case .summon: action = .summon
        case .beginEpoch:
            action = .beginEpoch(
                member: try decoder.number(), master: try decoder.text(), key: try decoder.message(),
                rules: try decoder.message(),
                leaseMillis: try decoder.number())
        case .setLongestLease: action = .setLongestLease(millis: try decoder.number())
        case .beginSession:
            action = .beginSession(principal: try decoder.text(), keepsWhenIdle: try decoder.flag())
        case .endSessions:
            action = .endSessions(try decoder.elements { try $0.number() }, haveFailed: try decoder.flag())
        case .write: action = .write(try NodeWrite(from: &decoder))
        case .release:
            let handle = HandleID(session: try decoder.number(), number: try decoder.number())
            action = .release(handle, hasFailed: try decoder.flag())
        case .endDelay:
            action = .endDelay(CellPath(bytes: try decoder.string()), number: try decoder.number())
        case nil: throw CommandDecodingError.malformed
        }
        try decoder.end()
    }
}

extension NodeWrite {
    private enum Tag: UInt8 {
        case create = 1
        case setContents, setAccess, delete, acquire
    }

    fileprivate func encode(to encoder: inout CommandEncoder) {
        encoder.write(path.bytes)
        encoder.write(instance)
        encoder.write(session)
        encoder.write(number)
        encoder.write(sequencer?.description ?? "")
        switch change {
        case .create(let isDirectory, let isEphemeral, let contents, let access):
            encoder.write(Tag.create.rawValue)
            encoder.write(flag: isDirectory)
            encoder.write(flag: isEphemeral)
            encoder.write(contents)
            encoder.write(flag: access != nil)
            if let access { encoder.write(access.encoded) }
        case .setContents(let contents, let generation):
            encoder.write(Tag.setContents.rawValue)
            encoder.write(contents)
            encoder.write(generation)
        case .setAccess(let access, let generation):
            encoder.write(Tag.setAccess.rawValue)
            encoder.write(access.encoded)
            encoder.write(generation)
        case .delete: encoder.write(Tag.delete.rawValue)
        case .acquire(let handle, let isShared, let delay):
            encoder.write(Tag.acquire.rawValue)
            encoder.write(handle)
            encoder.write(flag: isShared)
            encoder.write(delay)
        }
    }

    fileprivate init(from decoder: inout CommandDecoder) throws {
        path = CellPath(bytes: try decoder.string())
        instance = try decoder.signedNumber()
        session = try decoder.number()
        number = try decoder.number()
        let text = try decoder.text()
        sequencer = try? LockSequencer(text)
        guard text.isEmpty || sequencer != nil else { throw CommandDecodingError.malformed }
        switch Tag(rawValue: try decoder.byte()) {
        case .create:
            change = .create(
                isDirectory: try decoder.flag(), isEphemeral: try decoder.flag(),
                contents: try decoder.string(),
                access: try decoder.flag() ? try decoder.message() as AccessNames : nil)
        case .setContents: change = .setContents(try decoder.string(), generation: try decoder.signedNumber())
        case .setAccess: change = .setAccess(try decoder.message(), generation: try decoder.signedNumber())
        case .delete: change = .delete
        case .acquire:
            change = .acquire(
                handle: try decoder.number(), isShared: try decoder.flag(), delayMillis: try decoder.number())
        case nil: throw CommandDecodingError.malformed
        }
    }
}

extension CommandEncoder {
    fileprivate mutating func write(flag: Bool) { write(flag ? 1 as UInt8 : 0) }
}

extension CommandDecoder {
    fileprivate mutating func flag() throws -> Bool { try flags(below: 2) == 1 }

    fileprivate mutating func message<Message: CodedMessage>() throws -> Message {
        guard let message = try? Message(decoding: try string()[...]) else {
            throw CommandDecodingError.malformed
        }
        return message
    }
}

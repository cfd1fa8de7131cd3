import Automata
import Multicast

/// The messages between `LastingMember`s.
package enum LastingMessage: Hashable, Sendable {
    case member(StatefulMessage)
    /// How far has the receiver delivered the multicasts of the sender, which has this life?
    case asks(LifeID)
    /// Up to this one of the receiver's.
    case delivered(UInt64)
    /// Numbered from 1 for each receiver.
    case letter(UInt64, Letter)
    /// All letters up to this one.
    case arrived(UInt64)
    /// Only in groups with state directories.
    case log(view: UInt64, ChannelFrame<LogMessage>)
}

extension LastingMessage: WireForm {
    private enum Tag: UInt8 {
        case member = 1
        case asks, delivered, letter, arrived, logData, logAcknowledged
    }

    package func append(to form: inout ByteForm) {
        func begin(_ tag: Tag, _ word: UInt64) {
            form.append(tag.rawValue)
            form.append(word)
        }
        switch self {
        case .member(let message):
            form.append(Tag.member.rawValue)
            message.append(to: &form)
        case .asks(let life): begin(.asks, life.rawValue)
        case .delivered(let number): begin(.delivered, number)
        case .letter(let number, let letter):
            begin(.letter, number)
            form.append(letter.kind.rawValue)
            form.append(letter.ticket)
            form.append(letter.payload)
        case .arrived(let number): begin(.arrived, number)
        case .log(let view, .data(let number, let message)):
            begin(.logData, view)
            form.append(number)
            message.append(to: &form)
        case .log(let view, .acknowledged(let number)):
            begin(.logAcknowledged, view)
            form.append(number)
        }
    }

    package init(from reader: inout ByteFormReader) throws {
        switch Tag(rawValue: try reader.byte()) {
        case .member: self = .member(try StatefulMessage(from: &reader))
        case .asks: self = .asks(LifeID(try reader.word()))
        case .delivered: self = .delivered(try reader.word())
        case .letter:
            let number = try reader.word()
            guard let kind = Letter.Kind(rawValue: try reader.byte()) else { throw ByteFormError.malformed }
            self = .letter(number, Letter(kind, ticket: try reader.word(), try reader.payload()))
        case .arrived: self = .arrived(try reader.word())
        case .logData:
            self = .log(view: try reader.word(), .data(try reader.word(), try LogMessage(from: &reader)))
        case .logAcknowledged: self = .log(view: try reader.word(), .acknowledged(try reader.word()))
        case nil: throw ByteFormError.malformed
        }
    }
}

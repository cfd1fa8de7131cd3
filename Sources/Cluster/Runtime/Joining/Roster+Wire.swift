import Automata
import Coordination
import Member

extension Roster {
    /// More than any cluster needs; a longer answer is no roster.
    static let bytesLimit = 1 << 20

    func encode(into bytes: inout [UInt8]) {
        bytes.appendLittleEndian(clusterID)
        bytes.appendLittleEndian(formation)
        bytes.appendLittleEndian(epoch)
        bytes.appendLittleEndian(UInt32(members.count))
        for member in members {
            bytes.appendLittleEndian(member.id.rawValue)
            bytes.append(member.isLearner ? 1 : 0)
            bytes.appendCounted(Array(member.name.utf8))
            bytes.appendLittleEndian(UInt32(member.peerURLs.count))
            for url in member.peerURLs { bytes.appendCounted(Array(url.utf8)) }
        }
        bytes.appendLittleEndian(UInt32(removed.count))
        for process in removed { bytes.appendLittleEndian(process.rawValue) }
    }

    /// Throws `PeerProtocolError`.
    init(decoding bytes: UnsafeRawBufferPointer) throws {
        self.init()
        var reader = PeerBodyReader(bytes)
        clusterID = try reader.littleEndian()
        formation = try reader.littleEndian()
        epoch = try reader.littleEndian()
        for _ in 0..<(try reader.littleEndian(UInt32.self)) {
            let id = ProcessID(try reader.littleEndian())
            let isLearner = try reader.byte() == 1
            let name = String(decoding: try reader.counted(), as: UTF8.self)
            var urls: [String] = []
            for _ in 0..<(try reader.littleEndian(UInt32.self)) {
                urls.append(String(decoding: try reader.counted(), as: UTF8.self))
            }
            members.append(.init(id: id, name: name, peerURLs: urls, isLearner: isLearner))
        }
        for _ in 0..<(try reader.littleEndian(UInt32.self)) {
            removed.append(ProcessID(try reader.littleEndian()))
        }
        try reader.end()
    }
}

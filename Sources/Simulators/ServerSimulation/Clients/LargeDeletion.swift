/// Keys that one staged command deletes. A reader must find all of them or none.
@Simulated protocol LargeDeletion: Sendable {
    /// Whether the keys go with a lease or a session that expires, and not by a request.
    var expires: Bool { get }
    var isDeleted: Bool { get }

    func fill() async
    func delete() async
    func expectAbsence(at server: Machine) async
}

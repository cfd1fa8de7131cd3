/// The kinds of events that advance a clock. Some courses do not count receives, which `ticks: send, local` says.
struct ClockTicks {
    private var verbs: [Statement.Verb] = [.send, .receive, .local]

    init(_ text: RunText) throws {
        guard let setting = text[.ticks] else { return }
        let named: [Statement.Verb] = setting.words.compactMap(Statement.Verb.init(word:)).filter(
            verbs.contains)
        guard named.count == setting.words.count else {
            throw RunError(setting.line, "list some of send, receive and local, like \"ticks: send, local\"")
        }
        verbs = verbs.filter(named.contains)
    }

    func count(_ verb: Statement.Verb) -> Int {
        verbs.contains(verb == .local ? .local : verb == .send || verb == .multicast ? .send : .receive)
            ? 1 : 0
    }

    var assumption: String {
        verbs.count == 3
            ? "Each send, receive and local event adds 1."
            : "Only \(verbs.map(\.rawValue).joined(separator: " and ")) events add 1."
    }
}

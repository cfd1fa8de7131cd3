import Coordination

/// The requests of one connection that are not answered yet, in their order, in which the answers leave as well.
///
/// Changes go to the service one behind the other without waiting. What reads waits until every change before it has its
/// outcome, and what comes behind a read waits for the read: so a client sees its own requests in the order in which it
/// made them.
struct RequestQueue {
    enum Question {
        /// `wantsStat` is `WantedChange.wantsStat`.
        case change(wantsStat: Bool, number: Int64)
        case multi([WantedChange], number: Int64)
        case sync([UInt8])
        case close

        /// Whether the connection ends with the answer.
        var isLast: Bool { if case .close = self { true } else { false } }
    }

    enum State {
        case held(ZooKeeperRequest)
        /// What is wrong with it was seen when it came, and is said in its turn.
        case faulty(RequestFault)
        /// The service is to answer.
        case asked(Question)
        /// Another thread reads, in a view that it has already.
        case reading
        /// To be told once watchers have heard of everything up to the revision.
        case answered(ZooKeeperReply, revision: Int64)
    }

    struct Item {
        let xid: Int32
        let origin: RequestOrigin
        var state: State
        /// Whether the connection is at its end once this is answered.
        var endsConnection = false
        // The state says these as well, but to look into it is to copy a whole request or reply.
        fileprivate var isAsked = false
        fileprivate var answerBytes: Int?
    }

    /// Those before `start` have been answered, and hold no reply any more.
    private var items: [Item] = []
    private var start = 0
    /// The number of `items[start]`.
    private var first: UInt32 = 0
    /// How many from the first on are begun.
    private var begun = 0
    private var asked = 0
    /// The connection ends with an answer that is there: what came behind it is for nobody.
    private var isEnding = false
    /// Of the answers that wait here to be told.
    private(set) var answeredBytes = 0

    var count: Int { items.count - start }
    var isEmpty: Bool { count == 0 }
    /// Whether every change that was begun has its outcome.
    var isSettled: Bool { asked == 0 }

    mutating func append(_ xid: Int32, _ state: State, _ origin: RequestOrigin) {
        items.append(Item(xid: xid, origin: origin, state: state))
    }

    /// The number of the first one that is not begun.
    var next: UInt32? { isEnding || begun == count ? nil : first &+ UInt32(truncatingIfNeeded: begun) }
    var stateOfNext: State { items[start + begun].state }

    /// That one has got on to this.
    mutating func begin(_ state: State) {
        if case .asked = state {
            asked += 1
            items[start + begun].isAsked = true
        }
        items[start + begun].state = state
        begun += 1
    }

    /// Nil where nothing was asked under this number.
    func question(_ number: UInt32) -> Question? {
        guard let place = place(of: number), case .asked(let question) = items[place].state else {
            return nil
        }
        return question
    }

    /// What was asked, or is read, has its answer.
    mutating func answer(
        _ number: UInt32, _ reply: ZooKeeperReply, revision: Int64, endsConnection: Bool = false
    ) {
        guard let place = place(of: number) else { return }
        if exchange(&items[place].isAsked, with: false) { asked -= 1 }
        let bytes = reply.contentBytes
        items[place].state = .answered(reply, revision: revision)
        items[place].answerBytes = bytes
        answeredBytes += bytes
        items[place].endsConnection = endsConnection
        isEnding = isEnding || endsConnection
    }

    private func place(of number: UInt32) -> Int? {
        let distance = Int(number &- first)
        return distance < count ? start + distance : nil
    }

    var firstAnswered: Item? { isEmpty || items[start].answerBytes == nil ? nil : items[start] }

    mutating func removeFirst() {
        answeredBytes -= items[start].answerBytes ?? 0
        items[start].state = .reading
        start += 1
        first &+= 1
        begun -= 1
        guard start == items.count || start > 1024 else { return }
        items.removeFirst(start)
        start = 0
    }
}

import Coordination

/// `/v1/coordinate/`: the network coordinates that clients have reported for nodes.
struct CoordinateHandler: CallScoped {
    /// Of a server: as long as nobody measures, all are at the same place.
    static let coordinate = JSONValue.object([
        "Vec": .list(Array(repeating: .number(0), count: 8)), "Error": .number("1.5"),
        "Adjustment": .number(0), "Height": .number("1e-05"),
    ])

    let call: ConsulCall

    func handle(_ route: OperatorRoute) throws(ConsulFault) {
        switch route {
        case .distances:
            let places = endpoint.service.status.members.map { member in
                JSONValue.object([
                    "Node": .text(member.name), "Segment": .text(""), "Coord": Self.coordinate,
                ])
            }
            let own = JSONValue.object([
                "Datacenter": .text(datacenter), "AreaID": .text("wan"), "Coordinates": .list(places),
            ])
            call.respond(.json(.list([own])))
        case .distance(let name):
            try queryRunner.find { reader, _ in
                let index = try reader.all.documentsIndex(.distance)
                let kept = try reader.node(name).flatMap {
                    try reader.all.document(.distance, $0.name.lowercased())
                }
                return Finding(
                    answer: kept.map { .json(.list([.kept($0)])) } ?? .nothingThere, index: index,
                    changed: index, watched: CatalogDocument.Kind.distance.range,
                    tells: kept == nil ? .nothing : .all)
            }
        case .distancesOfNodes:
            try queryRunner.find { reader, _ in
                let kept = try reader.nodes().compactMap {
                    try reader.all.document(.distance, $0.name.lowercased()).map { JSONValue.kept($0) }
                }
                let index = max(try reader.all.nodesIndex(), try reader.all.documentsIndex(.distance))
                return Finding(
                    answer: .json(.list(kept)), index: index, changed: index,
                    watched: CatalogDocument.Kind.distance.range)
            }
        default: try updateDistance()
        }
    }

    private func updateDistance() throws(ConsulFault) {
        let fields = try request.fields()
        let node = try fields.text("Node") ?? ""
        try store.rights().demand(.write, .node, node)
        guard try store.read({ try $0.all.node(node) }) != nil else {
            throw ConsulFault("No such node \"\(node)\"")
        }
        guard let place = Distance(fields.value["Coord"] ?? .null) else {
            throw ConsulFault(.badRequest, "invalid coordinate")
        }
        let value = JSONValue.object([
            "Node": .text(node), "Segment": .text(try fields.text("Segment") ?? ""), "Coord": place.json,
        ])
        documents.put(CatalogDocument(.distance, node.lowercased(), json: value), index: nil)
    }
}

/// Puts what is near to a node first.
struct Nearness: Sendable {
    /// Empty where the order stays.
    let node: String

    /// What nobody has measured stands last, as it came.
    func sorted<Element>(
        _ elements: [Element], in reader: SeenCatalog, _ name: (Element) -> String
    ) throws -> [Element] {
        func place(_ node: String) throws -> Distance? {
            let kept = try reader.all.document(.distance, node.lowercased())
            return kept.flatMap { Distance(JSONValue.kept($0)["Coord"] ?? .null) }
        }
        guard !node.isEmpty, let own = try place(node) else { return elements }
        let measured = try elements.enumerated().map { (number, element) in
            (number, element, try place(name(element)).map { own.seconds(to: $0) } ?? .infinity)
        }
        return measured.sorted { ($0.2, $0.0) < ($1.2, $1.0) }.map(\.1)
    }
}

/// Where a node is among the others: the time that a message takes is what lies between two such places.
struct Distance: Equatable {
    private let places: [Double]
    private let (error, adjustment, height): (Double, Double, Double)

    init?(_ value: JSONValue) {
        func number(_ value: JSONValue?) -> Double? {
            if case .number(let text)? = value {
                Double(text).flatMap { $0.isFinite ? $0 : nil }
            } else {
                nil
            }
        }
        guard case .list(let elements)? = value["Vec"], elements.count == 8 else { return nil }
        places = elements.compactMap(number)
        guard places.count == 8, let error = number(value["Error"]),
            let adjustment = number(value["Adjustment"]),
            let height = number(value["Height"])
        else { return nil }
        (self.error, self.adjustment, self.height) = (error, adjustment, height)
    }

    func seconds(to other: Distance) -> Double {
        let squares = zip(places, other.places).map { ($0 - $1) * ($0 - $1) }.reduce(0, +)
        let plain = squares.squareRoot() + height + other.height
        let adjusted = plain + adjustment + other.adjustment
        return adjusted > 0 ? adjusted : plain
    }

    var json: JSONValue {
        func number(_ value: Double) -> JSONValue {
            .number(value == value.rounded() && abs(value) < 1e15 ? "\(Int64(value))" : "\(value)")
        }
        return .object([
            "Vec": .list(places.map(number)), "Error": number(error), "Adjustment": number(adjustment),
            "Height": number(height),
        ])
    }
}

import TextForms

/// The fields of an object that a client has sent. `RequestSchema` refuses those that nobody knows.
package struct RequestFields {
    package let value: JSONValue

    package init(_ value: JSONValue) { self.value = value }

    package func text(_ name: String) throws(ConsulFault) -> String? {
        switch value[name] {
        case nil, .null: return nil
        case .text(let text): return text
        case let other?: throw Self.fault(other, name, "string")
        }
    }

    /// What stands there, be it alone, in a list, or in several blocks of HCL.
    package func all(_ name: String) -> [JSONValue] {
        guard case .members(let members) = value else { return [] }
        let wanted = Array(name.lowercased().utf8)
        return members.filter { $0.hasName(like: wanted) }.flatMap {
            member -> [JSONValue] in
            if case .list(let elements) = member.value { elements } else { [member.value] }
        }.filter { $0 != .null }
    }

    package func texts(_ name: String) throws(ConsulFault) -> [String]? {
        switch value[name] {
        case nil, .null: return nil
        case .list(let elements):
            var texts: [String] = []
            for element in elements {
                guard case .text(let text) = element == .null ? .text("") : element else {
                    throw Self.fault(element, name, "string")
                }
                texts.append(text)
            }
            return texts
        case let other?: throw Self.fault(other, name, "[]string")
        }
    }

    /// The program that a check runs, which clients write in one of two ways.
    package func arguments() throws(ConsulFault) -> [String] {
        if let arguments = try texts("ScriptArgs") { return arguments }
        return try texts("Args") ?? []
    }

    private static func fault(_ value: JSONValue, _ name: String, _ type: String) -> ConsulFault {
        ConsulFault(
            .badRequest,
            "Request decode failed: json: cannot unmarshal \(value.kind) into Go struct field .Alias.\(name) of type \(type)"
        )
    }
}

extension RequestFields {
    package init(body: [UInt8]) throws(ConsulFault) {
        do { self.init(try JSONReader.value(in: body)) } catch {
            throw ConsulFault(.badRequest, "Request decode failed: \(error)")
        }
    }
}

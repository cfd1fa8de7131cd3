import Testing

@testable import TextForms

@Suite("Field lookup in requests") struct FieldLookupTests {
    @Test(
        "a field matches regardless of case and underscores",
        arguments: [
            ("service_id", true), ("SERVICEID", true), ("_service__id_", true), ("service", false),
            ("serviceids", false), ("service-id", false), ("", false), ("servicéid", false),
        ])
    func matching(name: String, isFound: Bool) {
        #expect((JSONValue.members([.init(name: name, value: .null)])["ServiceID"] != nil) == isFound)
    }

    @Test("the exact name wins, and otherwise the last similar one")
    func precedence() {
        let value = JSONValue.object(["ID": .number(1), "id": .number(2), "i_d": .number(3)])
        #expect(value["ID"] == .number(1) && value["Id"] == .number(3))
    }
}

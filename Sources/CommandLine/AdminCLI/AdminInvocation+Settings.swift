import AdminAPI
import NIOHTTP1

extension AdminInvocation {
    /// Prints all settings, or the one that the operands change.
    func settings(_ method: HTTPMethod, _ route: String) throws -> Int32 {
        let response: AdminResponse<AdminSettingList> = try client.request(
            method, route, ["name": operand(0), "value": operand(1)])
        show(response.json) {
            let shown: [AdminSettingList.Setting] = response.settings.filter {
                operands.isEmpty || $0.name == operands[0]
            }
            printTable(
                ["SETTING", "SOURCE", "VALUE"],
                shown.map { [$0.name, $0.source, $0.value.isEmpty ? "-" : $0.value] })
        }
        return 0
    }
}

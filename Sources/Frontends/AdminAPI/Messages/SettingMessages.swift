/// The response to `settings`, `settings/set` and `settings/reset`.
package struct AdminSettingList: AdminMessage {
    package struct Setting: AdminMessage {
        package let name, value: String
        /// `cluster` for a replicated value, `flag` for one of the member that responds, and otherwise `default`.
        package let source: String
    }

    package let settings: [Setting]
}

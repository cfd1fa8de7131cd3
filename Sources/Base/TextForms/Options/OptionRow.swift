/// One option of an `OptionTable`: its name, its line of help, and the change that it makes to the settings.
package struct OptionRow<Settings> {
    /// With the dashes. Help shows the first name.
    package private(set) var names: [String]
    /// Nil for an option that stands alone.
    package let placeholder: String?
    package let help: String
    /// Takes the text behind the option. An option that stands alone gets one only from `--name=text`.
    let apply: (inout Settings, String?) throws(OptionError) -> Void

    /// An option that stands alone, such as `--trace`.
    package static func flag(
        _ name: String, _ help: String = "", set: @escaping (inout Settings) -> Void
    ) -> Self {
        Self(names: [name], placeholder: nil, help: help) { settings, text throws(OptionError) in
            guard text == nil else { throw OptionError("\(name) does not take a value") }
            set(&settings)
        }
    }

    /// An option that stands alone or has a text behind `=`, such as `--omega` and `--omega=no`.
    package static func flag(
        _ name: String, _ help: String = "", setWithText set: @escaping (inout Settings, String?) -> Void
    ) -> Self {
        Self(names: [name], placeholder: nil, help: help) { settings, text in set(&settings, text) }
    }

    /// An option with a value, such as `--seeds 100` or `--seeds=100`.
    package static func value<Value>(
        _ name: String, _ kind: OptionValue<Value>, _ help: String = "",
        set: @escaping (inout Settings, Value) -> Void
    ) -> Self {
        Self(names: [name], placeholder: kind.placeholder, help: help) { settings, text throws(OptionError) in
            guard let text else { throw OptionError("\(name) needs a value") }
            set(&settings, try kind.value(text, of: name))
        }
    }

    /// The same option with a second name, such as `-w`.
    package func or(_ name: String) -> Self {
        var row = self
        row.names.append(name)
        return row
    }
}

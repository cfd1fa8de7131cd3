import Coordination
import TextForms

extension JSONValue {
    /// What a document of the catalog has been kept as.
    package static func kept(_ document: CatalogDocument) -> JSONValue {
        (try? JSONReader.value(in: Array(document.text.utf8))) ?? .null
    }
}

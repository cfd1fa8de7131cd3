import SpaceTime

/// What a browser is answered.
package struct PageAnswer: Sendable {
    package let status: Int
    /// The media type.
    package let type: String
    package let body: String

    package init(_ body: String, type: String = "text/html; charset=utf-8", status: Int = 200) {
        self.status = status
        self.type = type
        self.body = body
    }

    package init(json: String) { self.init(json, type: "application/json") }

    package init(plain sentence: String, status: Int) {
        self.init(sentence + "\n", type: "text/plain; charset=utf-8", status: status)
    }

    package init(nothingAt path: String) { self.init(plain: "There is nothing at \(path).", status: 404) }

    package init(refusing error: any Error) { self.init(plain: "\(error)", status: 400) }

    /// A run as a file.
    package init(_ run: SpaceTimeRun, as form: RunForm) {
        let type =
            switch form {
            case .text, .shiviz: "text/plain; charset=utf-8"
            case .json: "application/json"
            case .svg: "image/svg+xml"
            case .html: "text/html; charset=utf-8"
            }
        self.init(form.text(of: run), type: type)
    }
}

import SpaceTime
import TextForms

/// The frame of the lab's pages that are text, in the colours of the diagrams.
enum ReadingPage {
    static let navigation: String = "<nav><a href=\"/\">The lab</a></nav>\n"

    static func html(title: String, style: String, body: String, script: String? = nil) -> String {
        """
        <!DOCTYPE html>
        <html lang="en">
        <head>
        <meta charset="utf-8">
        <meta name="viewport" content="width=device-width, initial-scale=1">
        <meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'; \
        img-src data:; form-action 'self'\(script == nil ? "" : "; script-src 'unsafe-inline'; connect-src 'self'")">
        <link rel="icon" href="data:,">
        <title>\(XMLText.escaped(title))</title>
        <style>
        \(SpaceTimeRun.pageStyle)
        body { display: block; max-width: 1100px; margin: 0 auto; padding: 18px; font-size: 16px; height: auto }
        h1 { font-size: 24px } h2 { font-size: 18px; margin: 28px 0 8px }
        \(style)
        </style>
        </head>
        <body>
        \(body)\(script.map { "\n<script>\n\($0)\n</script>" } ?? "")
        </body>
        </html>

        """
    }
}

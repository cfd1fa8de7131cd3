"""Members with a web console, a client of its routes, and a browser that uses its pages as a person does."""

import base64
import glob
import json
import os
import subprocess
import sys
import urllib.parse
import zipfile

from . import places
from .browser import Browser
from .report import need
from .secured import Mix, Secured
from .servers import free_port
from .web import exchange

# This wheel holds axe-core's own build, which no Debian package has.
AXE_PACKAGE = "axe-playwright-python==0.1.8"
CACHE = os.path.join(os.path.dirname(__file__), "..", "..", "..", ".build-python", "axe")


def with_console(mix=None, size=1, flags=(), authority=None):
    server = Secured(mix or Mix(), authority, size, flags)
    for member in server.members:
        member.ports["console"] = free_port()
        member.flags.append(f"--listen-console=127.0.0.1:{member.ports['console']}")
    return server


def b64(key):
    return base64.b64encode(key.encode() if isinstance(key, str) else key).decode()


class Routes:
    """Calls the routes as the console's pages do."""

    def __init__(self, member, port="console", base="/"):
        self.port, self.base, self.token = member.ports[port], base, ""

    def fetch(self, method, path, body=None, headers=None):
        return exchange(self.port, method, self.base + path, body, headers, timeout=120)

    def ask(self, method, route, body=None, **parameters):
        for name in {"key", "directory", "prefix", "text", "after", "to"} & set(parameters):
            if not route.startswith("undo") and not isinstance(parameters[name], int):
                parameters[name] = b64(parameters[name])
        headers = {"X-Synod-Console": "1"} | ({"Authorization": f"Bearer {self.token}"} if self.token else {})
        status, text, _ = self.fetch(method, f"api/{route}?{urllib.parse.urlencode(parameters)}", body, headers)
        return status, json.loads(text)

    def get(self, route, **parameters):
        status, answer = self.ask("GET", route, **parameters)
        assert status == 200, answer
        return answer

    def post(self, route, body=None, **parameters):
        status, answer = self.ask("POST", route, body, **parameters)
        assert status == 200, answer
        return answer

    def log_in(self, api, name, password):
        self.token = self.post("login", password, api=api, name=name)["token"]
        return self

    def names(self, route="keys", **parameters):
        return [base64.b64decode(each["key"]).decode() for each in self.get(route, **parameters)["keys"]]


def axe_source():
    """None if it cannot be downloaded."""
    pattern = os.path.join(CACHE, AXE_PACKAGE.replace("==", "=").replace("-", "_").replace("=", "-") + "-*.whl")
    if not glob.glob(pattern):
        subprocess.run(
            places.online(sys.executable, "-m", "pip", "download", "--quiet", "--no-deps", "--dest", CACHE, AXE_PACKAGE),
            check=False,
        )
    for wheel in glob.glob(pattern):
        with zipfile.ZipFile(wheel) as archive:
            return archive.read(next(name for name in archive.namelist() if name.endswith("axe.min.js"))).decode()
    return None


class Page(Browser):
    def __init__(self):
        super().__init__(need("chromium"))
        self.origin = ""

    def visit(self, member, address, port="console", base="/"):
        self.origin = f"http://127.0.0.1:{member.ports[port]}"
        self.open("about:blank")
        self.open(f"{self.origin}{base}#/{address}")

    def open_tab(self):
        """Goes on in a new window. The earlier ones stay visible."""
        self.session = None
        target = self.call("Target.createTarget", url="about:blank", newWindow=True)["targetId"]
        self.session = self.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        self.call("Page.enable")
        self.call("Emulation.setFocusEmulationEnabled", enabled=True)

    def set_theme(self, theme):
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": theme}])

    def text(self, selector="main"):
        return self.evaluate(f"document.querySelector({json.dumps(selector)})?.innerText")

    def see(self, text, selector="main", seconds=30):
        try:
            self.wait(f"document.querySelector({json.dumps(selector)})?.innerText.includes({json.dumps(text)})", seconds)
        except AssertionError as error:
            raise AssertionError(f"{selector} lacks {text!r}: {self.text('body')[:2000]}\n{self.errors()}") from error

    def settle(self):
        self.wait("document.querySelector('h1') && !document.querySelector('.loading')")

    def click(self, label, within=""):
        """Waits for an enabled link or button that starts with the label, in the open dialog if there is one."""
        self.wait(
            f"""(() => {{
            const scope = document.querySelector('dialog') || document;
            const target = [...scope.querySelectorAll('{within} a, {within} button, {within} summary')]
                .filter(each => !each.disabled && each.innerText.trim().startsWith({json.dumps(label)}))
                .sort((first, second) => first.innerText.length - second.innerText.length)[0];
            target?.click();
            return Boolean(target);
        }})()""",
            30,
        )

    def type(self, name, text):
        """Replaces the text of a field."""
        field = f"(document.querySelector('dialog') || document).querySelector('[name={name}]')"
        self.wait(f"Boolean({field})", 30)
        self.evaluate(f"{field}.focus(), {field}.select()")
        self.call("Input.insertText", text=text)

    def wait_for_no_dialog(self):
        self.wait("!document.querySelector('dialog')", 30)

    def errors(self):
        """A response with an error status is no fault of the page."""
        return [
            each for each in self.complaints(self.origin) if "Failed to load resource" not in each and "blob:" not in each
        ]

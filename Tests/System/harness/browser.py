"""Chromium, driven by its DevTools protocol over two pipes."""

import base64
import json
import os
import select
import subprocess
import tempfile
import time

from harness.report import expect

SCREENS = {"desktop": (1500, 760), "phone, upright": (390, 844), "phone, lying": (844, 390)}


class Browser:
    """One page of a headless Chromium."""

    def __init__(self, path, flags=()):
        self.profile = tempfile.TemporaryDirectory(prefix="synod-chromium-", ignore_cleanup_errors=True)
        to_child, self.output = os.pipe()
        self.input, from_child = os.pipe()

        def place():
            # The protocol's pipes are the descriptors 3 and 4 of the browser.
            a, b = os.dup(to_child), os.dup(from_child)
            os.dup2(a, 3)
            os.dup2(b, 4)

        self.process = subprocess.Popen(
            [path, "--headless=new", "--no-sandbox", "--disable-gpu", "--no-first-run", "--disable-background-networking",
             "--window-size=1500,760", f"--user-data-dir={self.profile.name}", "--remote-debugging-pipe", *flags,
             "about:blank"],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, close_fds=False,
            preexec_fn=place)
        os.close(to_child)
        os.close(from_child)
        self.buffer, self.next, self.events, self.session = b"", 1, [], None
        target = self.call("Target.createTarget", url="about:blank")["targetId"]
        self.session = self.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for domain in ("Page", "Runtime", "Log", "Network"):
            self.call(f"{domain}.enable")
        self.resize(*SCREENS["desktop"])

    def call(self, method, **parameters):
        number, self.next = self.next, self.next + 1
        message = {"id": number, "method": method, "params": parameters}
        if self.session:
            message["sessionId"] = self.session
        os.write(self.output, json.dumps(message).encode() + b"\0")
        while True:
            answer = self.receive()
            if answer.get("id") == number:
                expect("error" not in answer, f"{method}: {answer.get('error')}")
                return answer["result"]
            self.events.append(answer)

    def receive(self, timeout=30):
        deadline = time.monotonic() + timeout
        while b"\0" not in self.buffer:
            ready, _, _ = select.select([self.input], [], [], max(0, deadline - time.monotonic()))
            expect(ready, "the browser does not answer")
            piece = os.read(self.input, 1 << 20)
            expect(piece, "the browser has ended")
            self.buffer += piece
        message, self.buffer = self.buffer.split(b"\0", 1)
        return json.loads(message)

    def open_file(self, path):
        self.open("file://" + path)

    def open(self, url):
        self.events.clear()
        self.call("Page.navigate", url=url)
        self.loaded()

    def loaded(self):
        """Waits for the page that was asked for since the events were cleared."""
        while not any(event.get("method") == "Page.loadEventFired" for event in self.events):
            self.events.append(self.receive())

    def resize(self, width, height):
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)

    def evaluate(self, expression):
        """Its value; of a promise what it comes to."""
        answer = self.call("Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True)
        expect("exceptionDetails" not in answer, f"{expression}: {answer.get('exceptionDetails')}")
        return answer["result"].get("value")

    def press(self, key):
        # What a browser does of itself, as moving on or pressing a button, needs more than the name.
        more = {"Tab": {"windowsVirtualKeyCode": 9}, "Enter": {"windowsVirtualKeyCode": 13, "text": "\r"}}.get(key, {})
        for kind in ("keyDown", "keyUp"):
            self.call("Input.dispatchKeyEvent", type=kind, key=key, code=key, **more)

    def wait(self, condition, seconds=60):
        """Until an expression holds; the page may be waiting for its server."""
        end = time.monotonic() + seconds
        while not self.evaluate(condition):
            expect(time.monotonic() < end, f"after {seconds} s not: {condition}")
            time.sleep(0.02)

    def complaints(self, server="file:"):
        """Errors that the page raised, and requests for anything but itself and its server."""
        found = []
        for event in self.events:
            method, parameters = event.get("method"), event.get("params", {})
            if method == "Runtime.exceptionThrown":
                found.append(parameters["exceptionDetails"].get("text"))
            elif method == "Log.entryAdded" and parameters["entry"]["level"] == "error":
                found.append(parameters["entry"]["text"])
            elif method == "Runtime.consoleAPICalled" and parameters["type"] == "error":
                found.append(str(parameters["args"]))
            elif method == "Network.requestWillBeSent":
                url = parameters["request"]["url"]
                # The page before may have asked for something while it gave way.
                if parameters["documentURL"].startswith(server) and not url.startswith((server, "data:")):
                    found.append(f"asks for {url}")
        return found

    def photograph(self, path):
        image = self.call("Page.captureScreenshot", format="png")["data"]
        with open(path, "wb") as file:
            file.write(base64.b64decode(image))

    def close(self):
        self.process.terminate()
        self.process.wait(20)
        os.close(self.output)
        os.close(self.input)
        self.profile.cleanup()

"""An example that hands a model to `Explorer`: built, checked, drawn, and steered in a browser."""

import os
import re
import shutil
import subprocess
import tempfile
import xml.etree.ElementTree

from harness.browser import SCREENS, Browser
from harness.report import expect
from harness.swift_flags import FAST_BUILD

from .commands import run_program


def explore(package, scratch, code):
    """- Parameter code: with which its check ends."""
    name = os.path.basename(package)
    # No variable may do the manifest's work.
    environment = {key: value for key, value in os.environ.items() if key not in ("SYNOD_CORE", "SYNOD_LAB")}
    # The examples share what is built, and SwiftPM would take the plan of one for that of the other.
    run_program("swift", "build", "--package-path", package, "--scratch-path", scratch, "--product", name,
                "--disable-build-manifest-caching", *FAST_BUILD, env=environment, timeout=900, code=0)
    fetched = os.listdir(os.path.join(scratch, "checkouts"))
    expect(not fetched and not os.path.exists(os.path.join(package, "Package.resolved")), f"it resolves {fetched}")
    program = os.path.join(scratch, "debug", name)
    with tempfile.TemporaryDirectory(prefix="synod-explorer-") as folder:
        done = run_program(program, "check", "--out", "run.svg", cwd=folder, code=code)
        picture = xml.etree.ElementTree.parse(os.path.join(folder, "run.svg"))
        expect(len(picture.findall("{*}circle")) > 5, "the picture has no run")
    with open(os.path.join(package, "README.md")) as readme:
        expect(f"```\n{done.stdout}```" in readme.read(), f"its README says something else than\n{done.stdout}")
    if shutil.which("chromium"):
        steer(program, done.stdout.splitlines(), code)
    return done.stdout.splitlines()[-1]


def steer(program, findings, code):
    server = subprocess.Popen([program, "--listen", "127.0.0.1:0"], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)
    browser = Browser(shutil.which("chromium"))
    try:
        address = re.search(r"http://\S+", server.stdout.readline())[0]
        browser.resize(*SCREENS["phone, upright"])
        browser.open(address)
        browser.wait("!!(document.querySelector('#findings a') && document.querySelector('#choices button'))", 20)
        said = browser.evaluate("$('findings').textContent")
        expect(all(line in said for line in findings), said)
        expect(browser.evaluate("document.documentElement.scrollWidth <= innerWidth"), "the page is wider than a phone")
        expect(browser.evaluate("document.querySelector('#choices small').innerText"), "a choice does not say what it changes")
        browser.press("1")
        browser.wait("steered.steps.length === 1", 20)
        found = browser.complaints(address)
        expect(not found, f"{found}")
        # The counterexample, or the example.
        browser.open(browser.evaluate("document.querySelector('#findings a').href"))
        kind = browser.evaluate("run.events[current].kind")
        expect(browser.evaluate("steered.steps.length") > 3 and (kind == "violation") == (code == 1), kind)
        rings = browser.evaluate("[document.querySelectorAll('#diagram .ring.past').length, run.messages.length]")
        expect(bool(rings[0]) == bool(rings[1]), f"happens-before is shown where messages make it, and only there: {rings}")
    finally:
        browser.close()
        server.terminate()
        server.wait(20)

"""`synod lab serve` in a browser, by keyboard alone: Paxos is kept undecided and then let go, agreement is broken, money is
lost, and the run is in its address.

SYNOD_TEST_SCREENSHOTS names a folder for pictures of the pages.
"""

import http.client
import os
import shutil
import socket
import subprocess
import tempfile

import pytest
from harness import places
from harness.browser import SCREENS, Browser
from harness.lab_server import Lab

SCREENSHOTS = os.environ.get("SYNOD_TEST_SCREENSHOTS")
CHOICES = "[...document.querySelectorAll('#choices button')].map(it => it.lastChild.textContent)"
SENTENCE = "document.getElementById('sentence').textContent"
PROSPECTS = "document.getElementById('prospects').textContent"


@pytest.fixture(scope="module")
def browser():
    if not shutil.which("chromium"):
        pytest.skip("chromium is not on this machine")
    opened = Browser(shutil.which("chromium"))
    yield opened
    opened.close()


@pytest.fixture(scope="module")
def lab():
    server = Lab()
    yield server
    server.close()


def choose(browser, *beginnings):
    """Takes the first choice that begins with each of these, by its digit or by walking to it."""
    for beginning in beginnings:
        browser.evaluate("window.before = steered, 0")
        browser.wait(f"{CHOICES}.some(text => text.startsWith({beginning!r}))", 20)
        place = next(i for i, text in enumerate(browser.evaluate(CHOICES)) if text.startswith(beginning))
        if place < 9:
            browser.press(str(place + 1))
        else:
            press_button(browser, beginning)
        browser.wait("steered !== before", 20)


def press_button(browser, beginning):
    """As who has no mouse."""
    for _ in range(200):
        is_pressable = browser.evaluate("document.activeElement.matches('a, button')")
        if is_pressable and browser.evaluate(f"document.activeElement.textContent.replace(/^[0-9]/, '').startsWith({beginning!r})"):
            return browser.press("Enter")
        browser.press("Tab")
    raise AssertionError(f"Tab never comes to a button \"{beginning}\"")


def photograph(browser, name):
    if SCREENSHOTS:
        browser.photograph(os.path.join(SCREENSHOTS, f"lab-{name}.png"))


@pytest.mark.release
def test_paxos_is_kept_undecided_and_then_decides(browser, lab):
    browser.open(lab.address + "/steer/paxos?ballots=2")

    def begins(p, ballot):
        return f"{p} begins", f"a1 receives prepare({ballot}", f"a2 receives prepare({ballot}"

    choose(browser, *begins("p1", "1.p1"), *begins("p2", "1.p2"), "p1 proposes", *begins("p1", "2.p1"), "p2 proposes",
           *begins("p2", "2.p2"))
    browser.wait(f"{PROSPECTS}.includes('Open: it can still end in more than one way')")
    photograph(browser, "steering")
    # p1 gives up.
    choose(browser, "p2 proposes", "a1 receives accept(2.p2", "a2 receives accept(2.p2")
    browser.wait(f"{PROSPECTS}.includes('v2 is chosen: so it is')")
    assert "v1 is chosen: cannot come about any more" in browser.evaluate(PROSPECTS), browser.evaluate(PROSPECTS)
    assert "v2 is chosen" in browser.evaluate(SENTENCE), browser.evaluate(SENTENCE)
    colours = browser.evaluate("run.events.map(event => event.outlook)")
    assert colours[-1] == "one" and "open" in colours, colours


@pytest.mark.release
def test_quorums_that_do_not_intersect_break_agreement(browser, lab):
    browser.open(lab.address + "/steer/paxos?acceptors=4&quorum-size=2")

    def quorum(p, one, two):
        return (f"{p} begins", f"{one} receives prepare(1.{p}", f"{two} receives prepare(1.{p}",
                f"{p} proposes", f"{one} receives accept(1.{p}", f"{two} receives accept(1.{p}")

    choose(browser, *quorum("p1", "a1", "a2"), *quorum("p2", "a3", "a4"))
    assert "agreement: broken" in browser.evaluate(SENTENCE), browser.evaluate(SENTENCE)
    browser.wait(f"{PROSPECTS}.includes('agreement: broken')")
    said = browser.evaluate(PROSPECTS)
    assert "More than one outcome has come about" in said and "Open" not in said, said
    assert browser.evaluate("run.events.at(-1).outlook") is None, "a broken agreement has the colour of a decision"
    assert browser.evaluate("document.querySelector('.verdict').textContent") == "agreement: broken", "the verdict"
    photograph(browser, "disagreement")
    # What the checker finds by itself.
    browser.open(lab.address + "/steer/paxos?acceptors=4&quorum-size=2")
    browser.wait(f"{PROSPECTS}.includes('agreement: can be broken')")
    press_button(browser, "show how")
    browser.wait(f"{SENTENCE}.includes('broken') || {SENTENCE}.includes('is chosen')", 20)


def test_a_naive_snapshot_loses_money(browser, lab):
    browser.open(lab.address + "/steer/chandy-lamport?tokens=1,1&flaw=naive")
    choose(browser, "p1 sends a token", "p1 starts the snapshot", "p2 starts the snapshot")
    assert "the recorded sum is right: broken" in browser.evaluate(SENTENCE), browser.evaluate(SENTENCE)
    photograph(browser, "money")
    browser.open(lab.address + "/run/snapshot-bank?naive=yes&seed=3")
    verdict = browser.evaluate("document.querySelector('.verdict').textContent")
    assert verdict == "the sum is wrong", verdict


def test_the_past_can_be_changed_and_the_address_is_the_run(browser, lab):
    """Undoing, choosing anew from an earlier event, chance from a seed, faults, and the address."""
    browser.open(lab.address + "/steer/paxos?crashes=1")
    choose(browser, "p1 begins", "a1 receives prepare")
    assert browser.evaluate("steered.steps.length") == 3, "what becomes durable of itself is a step"
    browser.press("u")
    browser.wait("steered.steps.length === 1")
    for _ in range(6):
        steps = browser.evaluate("steered.steps.length")
        browser.press("d")
        browser.wait(f"steered.steps.length > {steps}")
    drawn = browser.evaluate("steered.steps.join('.')")
    address = browser.evaluate("location.href")
    browser.open(address)
    assert browser.evaluate("steered.steps.join('.')") == drawn, "the address is another run"
    browser.press("Home")
    browser.wait(f"{CHOICES}.length === 2")
    choose(browser, "p2 begins")
    assert browser.evaluate("steered.steps.length") == 1, "who chooses anew in the past goes on from there"
    choose(browser, "a1 receives prepare")
    browser.press("u")
    browser.wait("steered.steps.length === 1")
    assert not any("crashes" in text for text in browser.evaluate(CHOICES)), "faults come uncalled"
    browser.evaluate("document.getElementById('faults').click()")
    browser.wait(f"{CHOICES}.some(text => text.includes('crashes'))")
    with tempfile.TemporaryDirectory(prefix="synod-saved-") as folder:
        page = os.path.join(folder, "saved.html")
        text = browser.evaluate("fetch(document.getElementById('save').href).then(it => it.text())")
        with open(page, "w") as file:
            file.write(text)
        found = browser.complaints(lab.address)
        assert not found, found
        browser.open_file(page)
        assert browser.evaluate("run.events.length") == 6 and not browser.complaints(), "the saved page needs its server"


SMALL = """[...document.querySelectorAll('button, select, input, summary')].filter(it => {
  const box = it.getBoundingClientRect();
  return box.width > 0 && it.type !== 'checkbox' && (box.width < 24 || box.height < 24);
}).map(it => it.id || it.textContent)"""


def test_the_pages_fit_every_screen(browser, lab):
    for screen, (width, height) in {**SCREENS, "projector": (1280, 720)}.items():
        browser.resize(width, height)
        for scheme in ("light", "dark"):
            browser.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
            for path in ("/", "/concepts/multicast-timestamps", "/concepts/quorums", "/steer/paxos?ballots=3&steps=0"):
                browser.open(lab.address + path)
                wide = browser.evaluate("document.documentElement.scrollWidth")
                assert wide <= width, f"{screen}: {path} is {wide} wide"
                small = browser.evaluate(SMALL)
                assert not small, f"{screen}: {path}: too small for a finger: {small}"
            browser.wait(f"{CHOICES}.length > 0")
            seen = browser.evaluate("document.querySelector('#choices button').getBoundingClientRect().bottom <= innerHeight")
            assert seen, f"{screen}: the first choice is out of sight"
            photograph(browser, f"{width}x{height}-{scheme}")
    browser.call("Emulation.setEmulatedMedia", features=[])
    browser.resize(*SCREENS["desktop"])


def test_runs_and_concept_pages_lead_to_each_other(browser, lab):
    """From the first page to a run, from there to its concept page, and by a command there to another run."""
    browser.open(lab.address + "/")
    for link, title in [("Read the timestamps", "A chat of 3 in causal order"), ("How are FIFO", "How are FIFO"),
                        ("synod lab run causal-chat --processes 2", "A chat of 2 in FIFO order")]:
        browser.events.clear()
        press_button(browser, link)
        browser.loaded()
        assert browser.evaluate("document.title").startswith(title), browser.evaluate("document.title")
        found = browser.complaints(lab.address)
        assert not found, found


def test_the_server_refuses_what_is_no_request_for_a_page(lab):
    """What is no request for a page is refused, and a connection that says nothing holds up nobody."""
    host, port = lab.address.removeprefix("http://").split(":")

    def status(request):
        with socket.create_connection((host, port), timeout=20) as connection:
            connection.sendall(request)
            return int(connection.makefile("rb").readline().split()[1])

    with socket.create_connection((host, port)):
        for request, expected in [
            (b"GET /run/paxos%2Dduel?seed=%33&loss= HTTP/1.1\r\n\r\n", 200), (b"GET /run/paxos-duel?seed=%3 HTTP/1.0\n\n", 400),
            (b"GET /concepts/..%2Flab HTTP/1.1\r\n\r\n", 404), (b"POST / HTTP/1.1\r\nContent-Length: 2\r\n\r\nab", 405),
            (b"\xff\xfe\r\n\r\n", 400), (b"GET /" + b"a" * 200_000 + b" HTTP/1.1\r\n\r\n", 431),
        ]:
            assert status(request) == expected, f"{request[:60]} is not answered with {expected}"
    connection = http.client.HTTPConnection(host, port, timeout=20)
    connection.request("HEAD", "/")
    assert int(connection.getresponse().headers["Content-Length"]) > 1000, "HEAD"
    connection.close()
    for options, code, said in [(["--listen", f"{host}:{port}"], 1, "cannot listen"), (["--listen", "8470"], 2, "HOST:PORT"),
                                (["--lisen", "x"], 2, "did you mean --listen?"), (["--states", "0"], 2, "of at least 1")]:
        done = subprocess.run([places.synod(), "lab", "serve", *options], capture_output=True, text=True, timeout=20)
        assert done.returncode == code and said in done.stderr, f"{options}: {done.returncode}, {done.stderr}"

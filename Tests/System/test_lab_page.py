"""The page of `synod lab run … --format html` in a browser: it loads without complaint and without a request, scrubs,
steps by key, plays, and follows a click.

SYNOD_TEST_SCREENSHOTS names a folder for pictures of the pages.
"""

import contextlib
import os

import pytest
from harness.browser import SCREENS, Browser
from harness.commands import synod
from harness.report import need

SCREENSHOTS = os.environ.get("SYNOD_TEST_SCREENSHOTS")
# What is shown, and the event at which it is photographed for docs/guides/lab.md.
RUNS = {
    "snapshot": (["snapshot-tokens", "--processes", "4", "--steps", "36", "--initiators", "1,3", "--seed", "5"], 24),
    "paxos": (["paxos-duel", "--seed", "3"], 30),
    "undecided": (["flp-adversary", "--deliveries", "60", "--omega"], 40),
    "auction": (["total-auction", "--crash", "--seed", "4"], 26),
    "failover": (["paxos-failover", "--commands", "3"], 88),
    "broken": (["snapshot-bank", "--naive", "--seed", "6"], 36),
    "overtaken": (["causal-chat", "--fifo", "--seed", "1"], 20),
    "timestamps": (["causal-chat", "--questions", "1", "--seed", "5"], 5),
    "large": (["snapshot-tokens", "--processes", "16", "--tokens", "24", "--steps", "1700", "--collect"], 900),
}
# Those that show a broken property, with their verdicts.
BROKEN = {"broken": "the sum is wrong", "overtaken": "causal order broken"}


@pytest.fixture(scope="module")
def browser():
    with contextlib.closing(Browser(need("chromium"))) as opened:
        yield opened


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """The tests share the pages that are written here."""
    return tmp_path_factory.mktemp("pages")


def write(name, arguments, folder):
    page = os.path.join(folder, f"{name}.html")
    if os.path.exists(page):
        return page
    synod("lab", "run", *arguments, "--format", "html", "--out", page, code=1 if name in BROKEN else 0)
    return page


@pytest.mark.parametrize("name", RUNS)
def test_a_page_loads_scrubs_and_steps_without_a_request(browser, name, folder):
    arguments, shown = RUNS[name]
    page = write(name, arguments, folder)
    browser.open_file(page)
    command = browser.evaluate("document.getElementById('command').textContent")
    assert command.startswith(f"synod lab run {arguments[0]}") and "--seed" in command, f"the command: {command}"
    verdict = browser.evaluate("document.querySelector('.verdict').textContent")
    is_red = browser.evaluate("document.querySelector('.verdict').classList.contains('wrong')")
    assert verdict and verdict == BROKEN.get(name, verdict) and is_red == (name in BROKEN), verdict
    sentence = "document.getElementById('sentence').textContent"
    count = browser.evaluate("run.events.length")
    first = browser.evaluate(sentence)
    assert first and first == browser.evaluate("run.events[0].sentence"), f"the first sentence: {first}"

    browser.evaluate(
        "const scrub = document.getElementById('scrub'); scrub.value = scrub.max;"
        "scrub.dispatchEvent(new Event('input', { bubbles: true }))")
    last = browser.evaluate(sentence)
    end = browser.evaluate("length()")
    assert last == browser.evaluate(f"run.events[{end - 1}].sentence"), f"after scrubbing: {last}"
    if end < count:
        browser.evaluate("document.getElementById('more').click(); document.getElementById('last').click()")
        assert browser.evaluate("current") == count - 1, "the end unfolded"
    at = browser.evaluate("current")
    browser.press("ArrowLeft")
    assert browser.evaluate("current") == at - 1, "one event back"
    browser.press("Home")
    browser.press("ArrowRight")
    assert browser.evaluate("current") == 1, "one event on from the beginning"
    marked = "document.querySelectorAll('.event.past').length + document.querySelectorAll('.event.current').length"
    assert browser.evaluate(marked) >= 1, "the past is marked"
    browser.evaluate("document.querySelectorAll('.target')[3].dispatchEvent(new Event('click'))")
    assert browser.evaluate("current") == 3, "a click on the fourth event"
    drawn = browser.evaluate("document.querySelectorAll('#diagram circle.event').length")
    assert drawn <= 400, f"{drawn} events are drawn, of {count}"
    browser.evaluate(f"go({min(shown, count) - 1})")
    if SCREENSHOTS:
        browser.photograph(os.path.join(SCREENSHOTS, f"lab-{name}.png"))
    found = browser.complaints()
    assert not found, found


OVERLAPS = """(() => {
  const boxes = [...document.querySelectorAll('svg text.label')].map(label => label.getBBox());
  return boxes.some((a, i) => boxes.slice(i + 1).some(b => a.x < b.x + b.width && b.x < a.x + a.width
    && a.y + 2 < b.y + b.height - 2 && b.y + 2 < a.y + a.height - 2));
})()"""
AHEAD = """[...document.querySelectorAll('svg text.label')].some(label => label.getBBox().x > x(current) + 30)"""
SMALL = """[...document.querySelectorAll('button, select, input, summary, .target')].filter(it => {
  const box = it.getBoundingClientRect();
  return box.width > 0 && (box.width < 24 || box.height < 24);
}).map(it => it.id || it.tagName)"""


def test_labels_and_targets_fit_every_screen(browser, folder):
    """What the eye and a finger need: on each screen, at each event."""
    page = write("snapshot", RUNS["snapshot"][0], folder)
    wide = write("wide", ["multicast-crash", "--kind", "flooding", "--processes", "8"], folder)
    for screen, (width, height) in SCREENS.items():
        browser.resize(width, height)
        for path in (page, wide):
            browser.open_file(path)
            small = browser.evaluate(SMALL)
            assert not small, f"{screen}: too small for a finger: {small}"
            size = browser.evaluate("[document.getElementById('diagram').clientWidth,"
                                    " document.getElementById('diagram').clientHeight,"
                                    " document.documentElement.scrollWidth]")
            assert size[0] > width * .5 and size[1] > height * .25, f"{screen}: the diagram has {size}"
            assert size[2] <= width, f"{screen}: the page is {size[2]} wide"
            # The browser paints after each call, so one call checks several events.
            events = list(range(browser.evaluate("length()")))
            for batch in (events[start:start + 10] for start in events[::10]):
                for event, overlaps, is_ahead in browser.evaluate(f"{batch}.map(at => (go(at), [at, {OVERLAPS}, {AHEAD}]))"):
                    assert not overlaps, f"{screen}: labels overlap at event {event + 1} of {path}"
                    assert not is_ahead, f"{screen}: a label runs ahead at event {event + 1} of {path}"
        if SCREENSHOTS:
            browser.evaluate("go(24)")
            browser.photograph(os.path.join(SCREENSHOTS, f"screen-{width}x{height}.png"))
    browser.resize(*SCREENS["desktop"])


def test_the_page_follows_the_event_and_shows_cuts_when_they_are_made(browser, folder):
    """`?event=N`, many processes, and cuts that appear when they are made."""
    page = write("large", RUNS["large"][0], folder)
    browser.open_file(page + "?event=1200")
    inside = ("(() => { const box = document.getElementById('diagram').getBoundingClientRect(),"
              " at = document.querySelector('.event.current').getBoundingClientRect();"
              " return at.left > box.left && at.right < box.right && at.top > box.top && at.bottom < box.bottom })()")
    assert browser.evaluate("current") == 1199 and browser.evaluate(inside), "?event=1200 shows that event"
    browser.resize(*SCREENS["phone, lying"])
    for event in range(600, 660):
        browser.evaluate(f"go({event})")
        assert browser.evaluate(inside), f"event {event + 1} of 16 processes is out of sight"
    browser.resize(*SCREENS["desktop"])
    cut = "document.querySelectorAll('#diagram .cut').length"
    browser.open_file(write("snapshot", RUNS["snapshot"][0], folder))
    made = browser.evaluate("Math.max(...run.processes.map((_, p) => madeAt(run.cuts[0], p)))")
    first = browser.evaluate("Math.min(...run.processes.map((_, p) => madeAt(run.cuts[0], p)))")
    assert browser.evaluate(f"go({first - 1}), {cut}") == 0, "the cut is there before anybody has recorded"
    assert browser.evaluate(f"go({made}), document.querySelectorAll('svg .cutname').length") == 1, "the cut is made"
    assert browser.evaluate(f"go({made - 1}), document.querySelectorAll('svg .cutname').length") == 0, (
        "the cut is made early")
    browser.open_file(write("broken", RUNS["broken"][0], folder))
    browser.evaluate("document.getElementById('last').click()")
    red = browser.evaluate("document.querySelectorAll('#diagram .message.uncaused').length")
    assert red == browser.evaluate("run.cuts[0].uncaused.length") and red > 0, f"{red} messages without a cause"


SELECTED = """(() => {
  const box = $('story').getBoundingClientRect(), all = document.querySelectorAll('#story [aria-selected=true]');
  const at = all[0].getBoundingClientRect();
  return all.length === 1 && box.height > 0 && at.top >= box.top - 1 && at.bottom <= box.bottom + 1 && all[0].textContent;
})()"""


def test_the_sentences_move_with_the_diagram(browser, folder):
    """The sentences of all events, on each screen, by mouse and by keys."""
    browser.open_file(write("large", RUNS["large"][0], folder))
    for screen, size in SCREENS.items():
        browser.resize(*size)
        if screen == "phone, upright":
            # A small screen has the list only when it is asked for.
            browser.wait("$('story').clientHeight === 0", 20)
            browser.press("e")
        for event in (0, 700, browser.evaluate("run.events.length") - 1, 3):
            browser.evaluate(f"go({event})")
            shown = browser.evaluate(SELECTED)
            assert shown == browser.evaluate(f"run.events[{event}].sentence"), f"{screen}: at {event + 1} it has {shown}"
        browser.evaluate("$('event-9').click(); $('story').focus()")
        browser.press("ArrowDown")
        assert browser.evaluate("current") == 9, f"{screen}: the list does not move the diagram"
    browser.resize(*SCREENS["desktop"])


def test_messages_are_told_apart_by_phase(browser, folder):
    """Paxos's messages differ by phase, requests from answers, and one phase can be shown alone."""
    browser.open_file(write("paxos", RUNS["paxos"][0], folder))
    drawn = """Object.fromEntries([...document.querySelectorAll('#diagram .message:not(.lost)')].map(line =>
      [line.textContent.split('(')[0], [getComputedStyle(line).stroke, getComputedStyle(line).strokeDasharray]]))"""
    forms = browser.evaluate(drawn)
    assert len({tuple(form) for form in forms.values()}) == len(forms) >= 5, forms
    assert forms["prepare"][0] == forms["promise"][0] != forms["accept"][0] == forms["accepted"][0], forms
    browser.evaluate("$('kinds').value = 'phase 2'; $('kinds').dispatchEvent(new Event('change'))")
    assert set(browser.evaluate(drawn)) == {"accept", "accepted"}, "phase 2 alone"


def test_multicasts_have_their_timestamps(browser, folder):
    """The page shows the vectors of multicasts, and no other."""
    browser.open_file(write("timestamps", RUNS["timestamps"][0], folder) + "?event=5")
    marks = browser.evaluate("[...document.querySelectorAll('#diagram .mark')].map(mark => mark.textContent)")
    assert marks == ["[1,0,0]", "[1,1,0]", "buffered"], marks
    beside = browser.evaluate("$('beside').textContent")
    assert "holds back [1,1,0] of p2" in beside and "vector clock" not in beside, beside

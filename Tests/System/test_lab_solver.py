"""The solver's page, the exercise sheets, the static site and the geometry of the diagrams, in Chromium."""

import contextlib
import json
import os
import random
import re
import shutil
import subprocess
from pathlib import Path
from urllib.parse import unquote

import pytest
from harness import places
from harness.browser import SCREENS, Browser
from harness.commands import synod
from harness.lab_server import Lab
from harness.report import need

CONCEPTS = Path(places.ROOT, "docs", "concepts")
IS_LONG = "SYNOD_LONG_TESTS" in os.environ

# Measures the rendered text. Each line is transformed into the label's coordinates and clipped against its box.
MISPLACED = """svg => {
  const lines = [...svg.querySelectorAll('.message[data-message]')].map(line => ({ id: line.dataset.message,
    points: line.points ? [...line.points] : (line.tagName === 'line' ? [0, 1] : [0, .2, .4, .6, .8, 1])
      .map(part => line.getPointAtLength(part * line.getTotalLength())) }));
  return [...svg.querySelectorAll('text.label')].map(label => {
    const box = label.getBBox(), matrix = label.getCTM().inverse();
    const meets = ({ points }, margin) => points.slice(1).some((end, index) => {
      const a = points[index].matrixTransform(matrix), b = end.matrixTransform(matrix);
      const spans = [['x', box.width], ['y', box.height]].map(([axis, size]) =>
        [-margin, size + margin].map(edge => (box[axis] + edge - a[axis]) / (b[axis] - a[axis] || 1e-9)).sort((s, t) => s - t));
      return Math.max(0, spans[0][0], spans[1][0]) <= Math.min(1, spans[0][1], spans[1][1]);
    });
    const isWrong = lines.some(line => line.id === label.dataset.message ? !meets(line, 8) : meets(line, 0));
    return isWrong ? label.textContent : null;
  });
}"""

# The texts that a line crosses, that another shape covers, or that leave the picture. A label may interrupt its own arrow.
OBSCURED = """svg => {
  const corners = shape => {
    const { x, y, width, height } = shape.getBBox(), inset = shape.tagName === 'text' ? 1 : 0;
    return [[x, y + inset], [x + width, y + inset], [x + width, y + height - inset], [x, y + height - inset]]
      .map(point => new DOMPoint(...point).matrixTransform(shape.getCTM()));
  };
  const separates = (a, b) => a.some((p, index) => {
    const q = a[(index + 1) % a.length], [s, t] = [a, b].map(all => all.map(r => r.x * (q.y - p.y) - r.y * (q.x - p.x)));
    return Math.max(...s) < Math.min(...t) || Math.max(...t) < Math.min(...s);
  });
  const shapes = [...svg.querySelectorAll('text, circle, g > rect, polygon, polyline')]
    .map(shape => [shape, shape.points ? [...shape.points] : corners(shape)]);
  return [...svg.querySelectorAll('text.label, text.mark')].map(text => {
    const box = corners(text), own = text.dataset.message;
    const isOwn = shape => shape === text || own && (shape.dataset.message === own || shape.parentNode === text.parentNode);
    const isHit = shapes.some(([shape, points]) => !isOwn(shape) && !separates(box, points) && !separates(points, box));
    return isHit || box.some(point => point.x < 0 || point.x > svg.width.baseVal.value) ? text.textContent : null;
  });
}"""


def lab(*words, text="", code=0):
    done = synod("lab", *words, input=text, timeout=300, code=code)
    return done.stdout + done.stderr


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("lab") / "new" / "site"
    # A copy of the binary has neither the source tree nor the manual beside it.
    binary = shutil.copy(places.beside_synod("synod-lab"), folder.parents[1])
    subprocess.run([binary, "lab", "export", folder, "--sheets", "5" if IS_LONG else "1"], cwd="/", check=True, timeout=300)
    os.remove(binary)
    return folder


@pytest.fixture(scope="module")
def browser():
    with contextlib.closing(Browser(need("chromium"))) as opened:
        yield opened


@pytest.fixture(scope="module")
def server():
    process = Lab()
    yield process.address
    process.close()


def fits_a_phone(browser):
    browser.resize(*SCREENS["phone, upright"])
    fits = browser.evaluate("document.documentElement.scrollWidth <= innerWidth")
    browser.resize(*SCREENS["desktop"])
    return fits


def test_the_command_reads_standard_input_and_names_the_line_of_a_mistake():
    solved = json.loads(lab("solve", "-", "--show", "vector", "--format", "json", text="A: send m to B\nB: receive m"))
    assert solved["sections"][0]["answers"][1]["answer"] == "[1,1]"
    assert "line 2: no process sends n" in lab("solve", "-", text="A: send m to B\nB: receive n", code=2)
    assert "limit" in lab("solve", "/dev/zero", code=2)


def test_every_link_of_the_static_site_leads_to_one_of_its_files(site):
    pages = list(site.glob("*.html"))
    assert len(pages) > 50
    for page in pages:
        for link in re.findall(r' (?:href|src|action)="(?!data:)([^"]*)"', page.read_text()):
            assert "/" not in link and (site / link).is_file(), f"{page.name}: {link}"


def test_every_concept_page_has_a_current_figure(site):
    for page in set(CONCEPTS.glob("*.md")) - {CONCEPTS / "README.md"}:
        names = re.findall(r"\]\(figures/(\w+)\.svg\)", page.read_text())
        assert 0 < len(names) == (site / f"concepts-{page.stem}.html").read_text().count("<figure>"), page.name
        for name in names:
            figure = CONCEPTS / "figures" / f"{name}.svg"
            is_current = figure.read_text() == (site / f"figure-{name}.svg").read_text()
            assert is_current, f"run: synod lab solve --example {name} --format svg --out {figure}"
            assert "without space" not in figure.read_text()


def test_no_label_of_a_picture_lies_on_the_line_of_another_message(site, browser):
    pictures = {path.name: path.read_text() for path in site.glob("*.svg")}
    for page in [*site.glob("exercise-*.html"), *site.glob("solve-*.html")]:
        for index, data in enumerate(re.findall(r'src="data:image/svg\+xml,([^"]*)"', page.read_text())):
            pictures[f"{page.name} {index}"] = unquote(data)
    for line in lab("list", "--json").splitlines() if IS_LONG else []:
        name = json.loads(line)["name"]
        pictures[name] = lab("run", name, "--format", "svg")
    browser.open("about:blank")

    def measure(svg):
        return browser.evaluate(f"document.body.innerHTML = {json.dumps(svg)}; ({MISPLACED})(document.querySelector('svg'))")

    labels = [(name, fault) for name, svg in pictures.items() for fault in measure(svg)]
    print(f"{len(labels)} labels in {len(pictures)} pictures")
    assert len(labels) > 500 and not [label for label in labels if label[1]]
    assert all(svg.count('<polyline class="message') == svg.count('class="head') for svg in pictures.values())
    assert any(measure(pictures["figure-causal.svg"].replace('label" data-message="0"', 'label" data-message="1"')))


def test_no_label_of_a_page_lies_on_the_line_of_another_message(site, browser):
    pages = list(site.glob("run-*.html" if IS_LONG else "run-causal-chat-questions-1-seed-5.html"))
    for page in [*pages, next(site.glob("steer-paxos*.html"))]:
        browser.open_file(str(page))
        labels = browser.evaluate(f"""[.2, .4, .6, .8, 1].flatMap(part =>
          (go(Math.round(part * (length() - 1))), ({MISPLACED})(document.querySelector('#diagram svg'))))""")
        assert labels and not any(labels), page.name


def test_the_box_redraws_as_you_type_and_keeps_the_run_in_its_address(server, browser):
    browser.open(server + "/solve")
    browser.evaluate("$('run').select()")
    browser.call("Input.insertText", text="A: multicast </textarea><i>; multicast y\nB: rece")
    browser.wait("$('error').textContent.startsWith('line 2')")
    assert browser.evaluate("document.querySelector('.faulty').textContent") == "B: rece"
    browser.call("Input.insertText", text="ive y")
    browser.wait("$('result').textContent.includes('B delivers y and never </textarea><i>')")
    browser.evaluate("document.querySelector('[data-topic=fifo]').click()")
    is_shown = "$('result').textContent.includes('B buffers y') && document.querySelector('img').naturalWidth > 0"
    browser.wait(is_shown)
    browser.open(browser.evaluate("location.href"))
    browser.wait(is_shown)
    assert browser.evaluate("!document.querySelector('i')") and fits_a_phone(browser) and not browser.complaints(server)


def test_a_sheet_checks_answers_against_the_key_of_the_command(server, browser):
    key = re.findall(r"^# \d+\. .*: (.*)$", lab("exercise", "causal", "--seed", "7", "--answers"), re.MULTILINE)
    browser.open(server + "/exercise/causal?seed=7")

    def score(answers):
        browser.evaluate(f"{json.dumps(answers)}.forEach((text, index) => $(`a${{index}}`).value = text); $('check').click()")
        return int(browser.evaluate("$('score').textContent").split()[0])

    assert score([]) == 0
    assert score([*key[:-1], " ".join(reversed(key[-1].split(", ")))]) == len(key) - 1
    assert browser.evaluate("$('solved').hidden && document.querySelectorAll('[aria-invalid=true]').length === 1")
    assert score([text.strip("[]").replace(",", " ").upper() for text in key]) == len(key)
    assert browser.evaluate("!$('solved').hidden") and fits_a_phone(browser) and not browser.complaints(server)


def random_multicasts(seed):
    """Four processes and six multicasts, whose copies arrive in any order."""
    choose, rows, names, pending = random.Random(seed), [[], [], [], []], list("zyxwvu"), []
    while names or pending:
        if names and (not pending or choose.random() < 0.35):
            sender, name = choose.randrange(4), names.pop()
            rows[sender].append(f"multicast {name}")
            pending += [(receiver, name) for receiver in range(4) if receiver != sender]
        else:
            receiver, name = pending.pop(choose.randrange(len(pending)))
            rows[receiver].append(f"receive {name}")
    return "".join(f"P{index + 1}: {'; '.join(row)}\n" for index, row in enumerate(rows))


def test_no_label_is_crossed_or_covered_in_fifty_runs_of_six_multicasts(browser):
    browser.open("about:blank")
    measure = f"({OBSCURED})(document.querySelector('svg'))"
    for seed in range(50):
        topic = ["causal", "fifo", "vector", "isis", "sequencer"][seed % 5]
        svg = lab("solve", "-", "--show", topic, "--format", "svg", text=random_multicasts(seed))
        labels = browser.evaluate(f"document.body.innerHTML = {json.dumps(svg)}; {measure}")
        assert len(labels) >= 18 and not any(labels) and "without space" not in svg, (seed, list(filter(None, labels)))
        styles = browser.evaluate("""[...document.querySelectorAll('polyline.message')]
          .map(line => [line.textContent, getComputedStyle(line).stroke, getComputedStyle(line).strokeDasharray])""")
        assert len(set(map(tuple, styles))) == 6 and all(len(set(column)) == 6 for column in zip(*styles, strict=True))
    browser.evaluate("""{ const { x, y } = document.querySelector('text.mark').getBBox();
      document.querySelector('polyline').setAttribute('points', `${x},${y - 9} ${x + 9},${y + 20}`) }""")
    assert any(browser.evaluate(measure))


def test_a_student_steps_through_a_run_and_delays_and_drops_a_message(server, browser):
    def shapes(selector):
        return f"document.querySelector('.picture').shadowRoot.querySelectorAll('{selector}')"

    def click(element):
        browser.evaluate(f"{element}.dispatchEvent(new MouseEvent('click', {{ bubbles: true }}))")

    def press(name):
        click(f"document.querySelector('button[name={name}]')")

    browser.open(server + "/solve?example=causal")
    browser.wait("Boolean(document.querySelector('.picture'))")
    press("Next")
    press("Next")
    assert "p2 receives question" in browser.evaluate("document.querySelector('output').textContent")
    assert browser.evaluate(shapes(".later circle") + ".length") == 4
    click(shapes("circle") + "[4]")
    past = browser.evaluate(f"[...{shapes('.past circle')}].map(event => event.textContent)")
    assert past == ["1. p1 multicasts question", "2. p2 receives question", "3. p2 multicasts answer"]
    click(shapes('[data-address="answer from p2 to p3"] .target') + "[0]")
    press("Delay")
    browser.wait("$('result').textContent.includes('Buffered at p3none')")
    click("$('undo')")
    browser.wait("$('result').textContent.includes('until' + 'question arrives')")
    click(shapes('[data-address="question from p1 to p3"] .target') + "[0]")
    press("Drop")
    browser.wait("$('result').textContent.includes('until' + 'the run ends')")
    assert fits_a_phone(browser) and not browser.complaints(server)


def test_an_outcome_opens_into_its_run_with_and_without_a_server(server, site, browser):
    for address in [server + "/solve?example=snapshots", f"file://{site}/solve-example-snapshots.html"]:
        browser.open(address)
        browser.wait("document.querySelectorAll('.outcomes summary').length === 3")
        browser.evaluate("document.querySelector('.outcomes summary').click()")
        browser.wait("document.querySelector('details[open] .picture')?.shadowRoot.querySelectorAll('.cut').length === 1")
        assert fits_a_phone(browser)

"""Runs the commands of every task in the README and the manual, and checks the output that the page shows."""

import os
import shutil
from pathlib import Path

import pytest
from harness import consul, manual_pages, manual_shell, places

ROOT = Path(places.ROOT)
PAGES = [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]
# On these pages a block of commands either runs or says why it cannot.
TASK_PAGES = [
    page for page in PAGES if page.parent.name in ("operations", "migrating") or page.name == "getting-started.md"]
IS_LONG = "SYNOD_LONG_TESTS" in os.environ
# These start three servers of another product. With SYNOD_LONG_TESTS, only they run.
LONG_SECTIONS = [("zookeeper.md", "migrate-without-downtime"), ("consul.md", "migrate-without-downtime")]
TASKS = [
    task for page in PAGES for task in manual_pages.tasks(page)
    if IS_LONG == any((each.page.name, each.anchor) in LONG_SECTIONS for each in manual_pages.with_prerequisites(task))]


def name(page):
    return str(page.relative_to(ROOT)).removeprefix("docs/").removesuffix(".md")


@pytest.fixture
def shell():
    if reason := manual_shell.unavailable():
        pytest.skip(reason)
    # The path of pytest's own folder is too long for a Unix socket.
    folder = Path(places.scratch("manual"))
    with manual_shell.Shell(folder) as started:
        if IS_LONG:
            (folder / "bin/consul").symlink_to(consul.program())
        yield started
    shutil.rmtree(folder)


@pytest.mark.parametrize("task", TASKS, ids=lambda task: f"{name(task.page)}/{task.anchor}")
def test_task(task, shell):
    for section in manual_pages.with_prerequisites(task):
        for step in section.steps:
            if isinstance(step, manual_pages.File):
                shell.write(step)
            else:
                shell.run(step, section.page.relative_to(ROOT))


@pytest.mark.parametrize("page", TASK_PAGES, ids=name)
def test_commands_run_or_say_why_not(page):
    assert [line for section in manual_pages.sections(page) for line in section.unexplained] == []


@pytest.mark.parametrize("text, shown", [("echo a", ["b"]), ("echo a; echo b", ["a"]), ("false", []), ("true", ["a"])])
def test_a_wrong_page_fails(text, shown, shell):
    with pytest.raises(AssertionError):
        shell.run(manual_pages.Command(1, text, shown), "page")


@pytest.mark.parametrize("shown, printed, expected", [
    (["a", "...", "d"], "a\nb\nc\nd", True),
    (["a", "...", "d"], "a\nd\ne", False),
    (["took ... to commit"], "took  a while to commit\n\n", True),
    (["member 8e9e05c52164694d took 1.5ms"], "member 91bc3c398fb3c146 took 20.25ms", True),
    (["member 8e9e05c52164694d"], "member none", False),
    (["revision 7"], "revision 8", False),
])
def test_output_is_compared_by_lines(shown, printed, expected):
    assert manual_pages.matches(shown, printed) == expected


def test_commands_span_lines():
    block = ["$ a \\", "  b", "out", "$ c 'x", "y' # it's", "$ cat <<'EOF'", "$ z", "EOF", "end"]
    found = [(command.line, command.text, command.shown) for command in manual_pages.commands(block, 1)]
    assert found == [(1, "a \\\n  b", ["out"]), (4, "c 'x\ny' # it's", []), (6, "cat <<'EOF'\n$ z\nEOF", ["end"])]

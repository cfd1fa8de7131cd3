"""Reads the tasks of the manual from its pages, and compares output with what a page shows.

The markup is described under "Commands in the manual" in docs/internals/testing.md.
"""

import re
from dataclasses import dataclass, field
from pathlib import Path

ELLIPSIS = "..."
RETRY_COMMENT = "# may take a few seconds"

# Values that differ from run to run. One that a page shows matches any other of its kind.
VARIABLE_VALUES = [
    r"\b[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}\b",
    r"\b\d{4}[-/]\d\d[-/]\d\d[T ]\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:?\d\d)?",
    r"\b(?:0x)?[0-9a-f]{12,}\b",
    r"\b\d+\.\d+ ?(?:µs|ms|s)\b",
]


@dataclass
class Command:
    line: int
    text: str
    shown: list[str] = field(default_factory=list)

    @property
    def exit_code(self):
        stated = re.search(r"# exits with (\d+)$", self.text)
        return int(stated[1]) if stated else 0

    @property
    def is_retried(self):
        return self.text.endswith(RETRY_COMMENT)

    @property
    def is_background(self):
        return re.search(r"(?<!&)&(?: +# .*)?$", self.text) is not None


@dataclass
class File:
    name: str
    text: str


@dataclass
class Section:
    page: Path
    anchor: str
    steps: list[Command | File] = field(default_factory=list)
    # Sections that run first, as links from this page.
    after: list[str] = field(default_factory=list)
    continues: bool = False
    # Line numbers of `sh` blocks for which the page gives no reason why they are not run.
    unexplained: list[int] = field(default_factory=list)


def anchor(heading):
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


def commands(block, first_line):
    """Splits a `console` block. A command continues after a backslash, inside single quotes and in a here-document."""
    found, lines = [], enumerate(block, first_line)
    for number, line in lines:
        if not line.startswith("$ "):
            if not found:
                raise ValueError(f"line {number}: a console block must begin with a command")
            found[-1].shown.append(line)
            continue
        text = line[2:]
        while text.endswith("\\") or re.sub(r"""'[^']*'|"(?:\\.|[^"\\])*"| # .*""", "", text).count("'"):
            text += "\n" + next(lines)[1]
        if document := re.search(r"(?<!<)<<'?(\w+)'?", text):
            while not text.endswith("\n" + document[1]):
                text += "\n" + next(lines)[1]
        found.append(Command(number, text))
    return found


def sections(page):
    """The parts of a page between its headings of the first three levels."""
    found = [Section(page, "")]
    lines = enumerate(page.read_text(encoding="utf-8").splitlines(), 1)
    is_explained = False
    for number, line in lines:
        section = found[-1]
        if heading := re.fullmatch(r"#{1,3} (.*)", line):
            found.append(Section(page, anchor(heading[1])))
        elif after := re.fullmatch(r"<!-- after: (\S+) -->", line):
            section.after.append(after[1])
        elif line == "<!-- continues -->":
            section.continues = True
        elif re.fullmatch(r" *<!-- not run: .+ -->", line):
            is_explained = True
        elif fence := re.fullmatch(r"( *)```(\w*)(?: file=(\S+))?", line):
            block = []
            while (inside := next(lines)[1].removeprefix(fence[1])) != "```":
                block.append(inside)
            if fence[3]:
                section.steps.append(File(fence[3], "\n".join(block) + "\n"))
            elif fence[2] == "console":
                section.steps += commands(block, number + 1)
            elif fence[2] in ("", "sh", "bash", "shell") and not is_explained:
                section.unexplained.append(number)
            is_explained = False
    return found


def with_prerequisites(section):
    """The sections to run, in order, for this one."""
    chain = []
    if section.continues:
        earlier = [other for other in sections(section.page) if other.steps]
        position = [other.anchor for other in earlier].index(section.anchor)
        if position == 0:
            raise ValueError(f"{section.page}#{section.anchor} continues, but no section with commands precedes it")
        chain += with_prerequisites(earlier[position - 1])
    for link in section.after:
        path, _, name = link.partition("#")
        page = (section.page.parent / path).resolve() if path else section.page
        targets = [other for other in sections(page) if other.anchor == name and other.steps]
        if not targets:
            raise ValueError(f"{section.page}#{section.anchor} runs after {link}, which is no section with commands")
        chain += [other for other in with_prerequisites(targets[0]) if other not in chain]
    return chain + [section]


def tasks(page):
    """The last section of each run of sections that continue one another. Its test runs them all."""
    found = [section for section in sections(page) if section.steps]
    return [section for section, following in zip(found, found[1:] + [None]) if not (following and following.continues)]


def _normalized(lines):
    for line in lines:
        for kind, pattern in enumerate(VARIABLE_VALUES):
            line = re.sub(pattern, f"\0{kind}\0", line)
        # The borders of a table are as wide as its values.
        line = re.sub(r"-{4,}", "----", " ".join(line.split()))
        if line:
            yield line


def matches(shown, printed):
    """Whether `printed` is what the lines `shown` describe. `...` stands for any text, or alone for any lines."""
    actual = list(_normalized(printed.splitlines()))
    reachable = {0}
    for line in _normalized(shown):
        if line == ELLIPSIS:
            reachable = set(range(min(reachable), len(actual) + 1))
        else:
            pattern = re.compile(".*".join(re.escape(part.strip()) for part in line.split(ELLIPSIS)))
            reachable = {index + 1 for index in reachable if index < len(actual) and pattern.fullmatch(actual[index])}
        if not reachable:
            return False
    return len(actual) in reachable

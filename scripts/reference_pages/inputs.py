"""Reads values from the binary and from the Swift sources, by name and never by the wording of a description."""

import functools
import math
import os
import re
import subprocess
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent.parent
SOURCES = ROOT / "Sources"
SECONDS_PER_UNIT = {"milliseconds": 0.001, "seconds": 1, "minutes": 60, "ms": 0.001, "s": 1, "m": 60, "h": 3600}


class OutOfDate(Exception):
    """A table in scripts/reference_pages no longer matches the code."""


@dataclass(frozen=True)
class Binary:
    path: str

    def output(self, *arguments: str) -> str:
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("SYNOD_", "ETCD_"))}
        command = [self.path, *arguments]
        return subprocess.run(command, env=environment, stdout=subprocess.PIPE, encoding="utf-8", check=True).stdout


@dataclass(frozen=True)
class Flag:
    default: str


class Flags:
    """The flags of `synod serve`, from the page that `synod flags` prints."""

    def __init__(self, page: str) -> None:
        self.page = page
        self.by_name: dict[str, Flag] = {}
        for section in re.split(r"(?m)^#+ ", page):
            # Such a section has the flags of another command.
            if re.match(r"`?synod (?!serve)", section):
                continue
            for name, default in re.findall(r"(?m)^\| `--([\w-]+)`[^|]*\|([^|]*)\|.*\|$", section):
                self.by_name.setdefault(name, Flag(default.strip().strip("`")))

    def __getitem__(self, name: str) -> Flag:
        if name not in self.by_name:
            raise OutOfDate(f"`synod flags` does not list --{name}; update scripts/reference_pages")
        return self.by_name[name]

    def number(self, name: str) -> int:
        return int(self[name].default)

    def seconds(self, name: str) -> float:
        parts = re.findall(r"(\d+)(ms|s|m|h)", self[name].default)
        if not parts:
            raise OutOfDate(f"the default of --{name} is not a duration; update scripts/reference_pages")
        return sum(int(count) * SECONDS_PER_UNIT[unit] for count, unit in parts)

    def check_mentions(self, text: str) -> None:
        """Fails if the text names a flag that the server does not have."""
        for name in re.findall(r"`--([\w-]+)", text):
            self[name]


@functools.cache
def source(path: str) -> str:
    """The text of a file below Sources, without its comment lines."""
    if not (SOURCES / path).is_file():
        raise OutOfDate(f"Sources/{path} does not exist; update scripts/reference_pages")
    return re.sub(r"(?m)^\s*//.*$", "", (SOURCES / path).read_text(encoding="utf-8"))


def sources(folder: str = "") -> list[str]:
    return [source(str(path.relative_to(SOURCES))) for path in sorted((SOURCES / folder).rglob("*.swift"))]


def find(path: str, pattern: str) -> str:
    """The text that the pattern's one group matches in a source file. A space in the pattern also matches a line break."""
    found: set[str] = set(re.findall(pattern.replace(" ", r"\s+"), source(path)))
    if len(found) != 1:
        raise OutOfDate(f"Sources/{path} has {len(found)} matches for `{pattern}`, not one; update scripts/reference_pages")
    return found.pop()


def evaluate(expression: str) -> float:
    """The value of a Swift expression of integer literals, `<<`, `*`, `+` and `-`, or of a duration in seconds."""
    if duration := re.fullmatch(r"\w*\.(milliseconds|seconds|minutes)\((.+)\)", expression):
        return evaluate(duration[2]) * SECONDS_PER_UNIT[duration[1]]
    text = re.sub(r"[_\s]", "", expression)
    if not re.fullmatch(r"\d+((<<|[*+-])\d+)*", text):
        raise OutOfDate(f"cannot evaluate `{expression}`; update scripts/reference_pages")
    # In Swift, a shift binds more tightly than any other operator.
    text = re.sub(r"(\d+)<<(\d+)", lambda shift: str(int(shift[1]) << int(shift[2])), text)
    return sum(math.prod(map(int, term.split("*"))) for term in re.findall(r"-?[\d*]+", text))


def constant(path: str, name: str) -> float:
    """The initial value of a constant or property."""
    return evaluate(find(path, rf"\b(?:let|var) {name}(?::[^=\n]+)?\s*= ([^\n]+)").partition("//")[0].strip())


def literal(path: str, pattern: str) -> float:
    """A value that has no name of its own. In the pattern, `#` stands for it."""
    return evaluate(find(path, pattern.replace("#", r"(\d[\d_]*(?:\s<<\s\d+)?)")))

"""The commands that the pages in docs/ show, run as printed.

In a block marked `sh` every line that begins with `synod ` is a command. `# exits with N` at its end says that its exit
code is not 0; any other comment is a part of what it prints. A page under docs/concepts without any command is a failure.
A block after a `<!-- not run: REASON -->` comment is left out. A command that ends with `# may take a minute` runs only
with SYNOD_LONG_TESTS=1. To run one page, select it with `-k`.
"""

import re
import shlex
from pathlib import Path

import pytest
from harness import places
from harness.commands import synod
from harness.options import IS_LONG

# This only catches a command that hangs. Beside other tests, a long model check gets a small share of the CPU.
LIMIT_SECONDS = 600
LONG_COMMENT = "may take a minute"
DOCS = Path(places.ROOT, "docs")
# These pages have model checks or sweeps that take minutes without optimization.
NEEDS_RELEASE = {
    "concepts/chandy-lamport.md", "concepts/consistent-cuts.md", "concepts/impossibility.md", "concepts/multicast-order.md",
    "concepts/multicast-timestamps.md", "concepts/quorums.md", "concepts/reliable-multicast.md",
    "concepts/safety-and-liveness.md", "guides/chubby.md", "guides/model-checking.md", "internals/durable-groups.md",
}


def commands(page):
    with open(page, encoding="utf-8") as file:
        blocks = re.findall(r"^(<!-- not run: [^\n]*\n)?```sh\n(.*?)^```", file.read(), re.MULTILINE | re.DOTALL)
    for line in "".join(text for is_not_run, text in blocks if not is_not_run).splitlines():
        if line.startswith("synod "):
            command, _, comment = line.partition(" # ")
            if comment == LONG_COMMENT:
                if IS_LONG:
                    yield command, 0, ""
                continue
            code = re.fullmatch(r"exits with (\d+)", comment.strip())
            yield (command, int(code[1]), "") if code else (command, 0, comment.strip())


def pages():
    for page in sorted(DOCS.rglob("*.md")):
        name = str(page.relative_to(DOCS))
        if any(commands(page)) or name.startswith("concepts/") and page.name != "README.md":
            yield pytest.param(page, id=name, marks=[pytest.mark.release] if name in NEEDS_RELEASE else [])


@pytest.mark.parametrize("page", list(pages()))
def test_the_commands_of_a_page_run_as_printed(page, tmp_path):
    shown = list(commands(page))
    assert shown, "a concept page without a command"
    for command, code, text in shown:
        done = synod(*shlex.split(command)[1:], cwd=tmp_path, timeout=LIMIT_SECONDS, code=code)
        assert done.stdout.strip(), f"`{command}` prints nothing"
        # As whole words: 7 states are not 6167.
        assert re.search(rf"(?<!\w){re.escape(text)}(?!\w)", done.stdout), (
            f"`{command}` does not print \"{text}\":\n{done.stdout[-2000:]}")

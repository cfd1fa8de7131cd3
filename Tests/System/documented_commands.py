#!/usr/bin/env python3
"""The commands that the pages in docs/ show, run as printed.

    documented_commands.py [--long] [PAGE …]

In a block marked `sh` every line that begins with `synod ` is a command. `# exits with N` at its end says that its exit
code is not 0; any other comment is a part of what it prints. A page under docs/concepts without any command is a failure.
A block after a `<!-- not run: REASON -->` comment is left out. A command that ends with `# may take a minute` runs only
with --long, which `make long-tests` passes.
"""

import glob
import os
import re
import shlex
import subprocess
import sys
import tempfile

from harness import places
from harness.report import Report, expect

# This only catches a command that hangs. All pages run at once, so a long model check gets a small share of the CPU.
LIMIT_SECONDS = 600
LONG_COMMENT = "may take a minute"


def commands(page):
    with open(page, encoding="utf-8") as file:
        blocks = re.findall(r"^(<!-- not run: [^\n]*\n)?```sh\n(.*?)^```", file.read(), re.MULTILINE | re.DOTALL)
    for line in "".join(text for is_not_run, text in blocks if not is_not_run).splitlines():
        if line.startswith("synod "):
            command, _, comment = line.partition(" # ")
            if comment == LONG_COMMENT:
                if "--long" in sys.argv:
                    yield command, 0, ""
                continue
            code = re.fullmatch(r"exits with (\d+)", comment.strip())
            yield (command, int(code[1]), "") if code else (command, 0, comment.strip())


def run(page):
    shown = list(commands(page))
    expect(shown or "concepts" not in page or page.endswith("README.md"), "a page without a command")
    with tempfile.TemporaryDirectory(prefix="synod-docs-") as folder:
        for command, code, text in shown:
            words = shlex.split(command)
            done = subprocess.run(
                [places.synod(), *words[1:]], cwd=folder, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                timeout=LIMIT_SECONDS)
            expect(
                done.returncode == code,
                f"`{command}` ends with {done.returncode} and not {code}:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
            expect(done.stdout.strip(), f"`{command}` prints nothing")
            # As whole words: 7 states are not 6167.
            expect(
                re.search(rf"(?<!\w){re.escape(text)}(?!\w)", done.stdout),
                f"`{command}` does not print \"{text}\":\n{done.stdout[-2000:]}")
    return f"{len(shown)} commands"


def main():
    pages = [word for word in sys.argv[1:] if word != "--long"]
    pages = pages or sorted(glob.glob(os.path.join(places.ROOT, "docs", "**", "*.md"), recursive=True))
    report = Report("documented commands")
    report.check_together(
        (os.path.relpath(page, places.ROOT), run, os.path.abspath(page)) for page in pages
        if any(True for _ in commands(page)) or "concepts" in page and not page.endswith("README.md"))
    return report.close()


if __name__ == "__main__":
    raise SystemExit(main())

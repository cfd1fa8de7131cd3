"""Every relative link of a page leads to a file and a heading, and every page that the sources name is there."""

import os
import re
from pathlib import Path

from harness import places

ROOT = Path(places.ROOT)
ARCHITECTURE_LINES_LIMIT = 150


def files(*suffixes):
    for folder, folders, names in os.walk(ROOT):
        folders[:] = [name for name in folders if not name.startswith(".")]
        yield from (Path(folder, name) for name in sorted(names) if name.endswith(suffixes))


def prose(page):
    return re.sub(r"^```.*?^```", "", page.read_text(encoding="utf-8"), flags=re.MULTILINE | re.DOTALL)


def anchors(page):
    """As GitHub makes them of headings."""
    headings = re.findall(r"^#+ (.*)", prose(page), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def test_every_link_leads_to_a_file_and_a_heading():
    broken, count = [], 0
    for page in files(".md"):
        for link in re.findall(r"\]\(([^)\s:]+)\)", re.sub(r"`[^`]*`", "", prose(page))):
            path, _, anchor = link.partition("#")
            target = page.parent / path if path else page
            count += 1
            if not target.exists() or (anchor and anchor not in anchors(target)):
                broken.append(f"{page.relative_to(ROOT)}: {link}")
    assert count > 100, f"only {count} links were found"
    assert not broken, "\n".join(broken)
    print(f"{count} links")


def test_the_pages_and_headings_that_sources_name_exist():
    # scripts/package writes this one.
    packaged = "docs/operations/flags.md"
    broken = []
    for file in files(".swift", ".proto", ".py", "Makefile"):
        text = file.read_text(encoding="utf-8")
        for page in re.findall(r"\bdocs/[\w/-]+\.md", text):
            if page != packaged and not (ROOT / page).exists():
                broken.append(f"{file.relative_to(ROOT)}: {page}")
        for heading, page in re.findall(r'"([A-Z][\w ]+)\\?" in (docs/[\w/-]+\.md)', text):
            if f"\n## {heading}\n" not in prose(ROOT / page):
                broken.append(f"{file.relative_to(ROOT)}: {heading}")
    assert not broken, "\n".join(broken)


def test_the_architecture_is_one_page():
    lines = len((ROOT / "docs/internals/architecture.md").read_text(encoding="utf-8").splitlines())
    assert lines <= ARCHITECTURE_LINES_LIMIT, f"it has {lines} lines; depth belongs in docs/internals"

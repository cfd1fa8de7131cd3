"""The manual and the help use the field's standard terms, and a search for those terms finds the right page."""

import re
from pathlib import Path

import pytest
from harness import command_help, places

ROOT = Path(places.ROOT)

# A pattern to avoid, and what to write instead.
AVOID = {
    r"access lists?": "ACL",
    r"questions? about names": "DNS queries",
    r"vouch\w*": "CA certificate",
    r"rights": "permissions",
    r"machines? without data": "client agent",
    r"blocking reads?": "blocking query",
    r"durable points?": "store flush",
    r"(no|enough|out of|much) room": "free disk space",
    r"first members": "initial members",
    r"front doors?": "listener",
    r"dialects?": "API, or protocol frontend",
    r"whoever|whom|somebody|nobody": "the name of the client, process or user",
    r"anew": "again",
    r"of late": "recently",
}

# A word that a user would search for, and the page that must have it.
SEARCHES = {
    "authentication": "operations/authentication.md",
    "permission": "operations/authentication.md",
    "CA": "operations/tls.md",
    "WAL": "operations/monitoring.md",
    "latency": "reference/benchmarks.md",
    "throughput": "reference/benchmarks.md",
    "monitoring": "operations/monitoring.md",
    "migration": "migrating/etcd.md",
    "environment variable": "operations/configuration.md",
    "blocking query": "guides/consul-services.md",
    "service mesh": "migrating/consul.md",
    "Raft": "migrating/etcd.md",
}


def avoided_terms(text):
    words = " ".join(text.split())
    return [f'"{found[0]}": write {term}' for pattern, term in AVOID.items()
            for found in re.finditer(rf"(?<![\w/-])(?:{pattern})(?![\w/-])", words, re.IGNORECASE)]


def prose(page):
    """Without code, which quotes public names and other programs."""
    return re.sub(r"```.*?```|`[^`]*`", " ", page.read_text(), flags=re.DOTALL)


def test_terms_are_found_as_whole_words_and_across_lines():
    assert avoided_terms("An Access\n  list, made anew.") == ['"Access list": write ACL', '"anew": write again']
    assert avoided_terms("Copyrights of later work, in Sources/Frontends.") == []


def test_manual_uses_standard_terms():
    # The glossary and the pages on internals explain the older names that the source code still has.
    pages = [page for page in (ROOT / "docs").rglob("*.md") if page.parent.name != "internals" and page.name != "glossary.md"]
    assert len(pages) > 40
    pages += [ROOT / "README.md", ROOT / "CHANGELOG.md"]
    assert [f"{page.relative_to(ROOT)}: {term}" for page in pages for term in avoided_terms(prose(page))] == []


def test_help_uses_standard_terms():
    pages = command_help.pages()
    assert len(pages) > 80
    assert [f"{name}: {term}" for name, done in pages.items() for term in avoided_terms(done.stdout)] == []


def test_every_command_has_help():
    assert [name for name, done in command_help.pages().items() if done.returncode != 0 or not done.stdout.strip()] == []


def test_help_fits_80_columns():
    lines = [(name, line) for name, done in command_help.pages().items() for line in done.stdout.splitlines()]
    assert [f"{name}: {line}" for name, line in lines if len(line) > 80] == []


@pytest.mark.parametrize("word", SEARCHES)
def test_search_finds_the_page(word):
    flags = 0 if word.isupper() else re.IGNORECASE
    assert re.search(rf"\b{word}s?\b", " ".join(prose(ROOT / "docs" / SEARCHES[word]).split()), flags)

"""The Markdown that the generated pages share."""

from collections.abc import Iterable, Sequence


def table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = ["| " + " | ".join(cells) + " |" for cells in [header, *rows]]
    lines.insert(1, "|" + "---|" * len(header))
    return "\n".join(lines)


def document(title: str, module: str, *blocks: str) -> str:
    notice = f"`make reference` generates this page from the code. To change it, edit `scripts/reference_pages/{module}.py`."
    return "\n\n".join([f"# {title}", notice, *blocks]) + "\n"

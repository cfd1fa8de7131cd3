"""Puts many deliberate errors into one Swift file, each behind a switch, so that one build serves them all.

The body of the function that an error changes stands there once more with the error, behind `if SWITCH == NUMBER`. An
error outside any body, such as a changed declaration, cannot be woven and needs a build of its own.
"""

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass

VARIABLE = "SYNOD_MUTANT"
TYPES = {"struct", "class", "enum", "extension", "protocol", "actor"}
BODIES = {"func", "init", "deinit", "get", "set", "didSet", "willSet", "_read", "_modify"}
KEYWORD = re.compile(rf"(?<![.\w])({'|'.join([*TYPES, *BODIES, 'var', 'let', 'subscript'])})\b")
ACCESSOR = re.compile(r"\s*(@\S+\s+)*(mutating\s+)?(get|set|didSet|willSet|_read|_modify)\b")
NOT_CODE = re.compile(r'//[^\n]*|/\*.*?\*/|(#+)".*?"\1|"""|"', re.S)


@dataclass(frozen=True)
class Edit:
    """The characters from `start` to `end` become `text` when the switch has `number`."""

    number: int
    start: int
    end: int
    text: str

    @staticmethod
    def replacing(old: str, new: str, source: str, number: int) -> "Edit":
        """Leaves out what both texts begin and end with, which may reach beyond the body."""
        front = len(os.path.commonprefix([old, new]))
        back = len(os.path.commonprefix([old[front:][::-1], new[front:][::-1]]))
        place = source.index(old)
        return Edit(number, place + front, place + len(old) - back, new[front:len(new) - back])


def end_of_string(source: str, place: int, quote: str) -> int:
    """`place` is the first character after the opening quote."""
    while not source.startswith(quote, place):
        if source.startswith("\\(", place):
            depth, place = 1, place + 2
            while depth:
                depth += {"(": 1, ")": -1}.get(source[place], 0)
                place = end_of_string(source, place + 1, '"') if source[place] == '"' else place + 1
        else:
            place += 2 if source[place] == "\\" else 1
    return place + len(quote)


def code_of(source: str) -> str:
    """The source with blanks in the place of comments and strings."""
    parts, place = [], 0
    while found := NOT_CODE.search(source, place):
        end = end_of_string(source, found.end(), found[0]) if found[0][0] == '"' else found.end()
        parts += [source[place:found.start()], " " * (end - found.start())]
        place = end
    return "".join(parts) + source[place:]


def blocks(code: str, start: int, end: int) -> Iterator[tuple[str, int, int]]:
    """Each outermost block: the text before it without brackets' contents, and where its inside begins and ends."""
    depth, head, inside = 0, "", None
    for place in range(start, end):
        character = code[place]
        if character in "{([":
            inside = place + 1 if depth == 0 and character == "{" else inside
            depth += 1
        elif character in "})]":
            depth -= 1
            if depth == 0 and inside:
                yield head, inside, place
                head, inside = "", None
        elif depth == 0:
            head += character


def body_around(edit: Edit, code: str, start: int, end: int) -> tuple[int, int] | None:
    for head, first, last in blocks(code, start, end):
        keywords = list(KEYWORD.finditer(head))
        if not (keywords and first <= edit.start and edit.end <= last):
            continue
        keyword = keywords[-1][1]
        if keyword in BODIES:
            return first, last
        if keyword in TYPES or ACCESSOR.match(code, first):
            return body_around(edit, code, first, last)
        return None if "=" in head[keywords[-1].end():] else (first, last)
    return None


def weave(source: str, edits: list[Edit], switch: str) -> tuple[str, list[tuple[int, range]]]:
    """The new source, and for each edit that it holds its number and the lines of the body, counted from 1."""
    code = code_of(source)
    bodies: dict[tuple[int, int], list[Edit]] = {}
    for edit in edits:
        if body := body_around(edit, code, 0, len(code)):
            bodies.setdefault(body, []).append(edit)
    woven, place = "", 0
    lines: list[tuple[int, range]] = []
    for (first, last), inside in sorted(bodies.items()):
        woven += source[place:first]
        line = woven.count("\n") + 1
        for edit in inside:
            woven += f"\nif {switch} == {edit.number} {{{source[first:edit.start]}{edit.text}{source[edit.end:last]}\n}} else "
        woven += f"{{{source[first:last]}\n}}"
        lines += [(edit.number, range(line, woven.count("\n") + 2)) for edit in inside]
        place = last
    return woven + source[place:], lines


def declaration(switch: str) -> str:
    """Once in each module, at the end of a file."""
    return (
        "\nimport func Glibc.getenv\n"
        f'@usableFromInline let {switch} = getenv("{VARIABLE}").flatMap {{ Int(String(cString: $0)) }} ?? 0\n')

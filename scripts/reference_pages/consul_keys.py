"""docs/reference/consul-configuration.md: the binary's table of configuration keys, grouped by their treatment."""

import re

from .inputs import Binary
from .markdown import grouped, replace_table, sections, table, table_rows

HEADER = ["Key", "Value", "Treatment", "Description"]
# The page names a form only if it is none of these, which follow from the description and from Consul's own files.
EVIDENT_FORMS = "true or false|a string|a list|a block|a duration|an integer"
INTRODUCTION = """\
# Consul configuration keys

`make reference` generates this page from the code. To change a key, edit `Sources/Server/ConsulAgent/Keys`.

`synod consul agent` knows the configuration keys of Consul 1.7 to 1.21. To check your files without starting an agent, run
`synod consul validate DIRECTORY`. The [Consul reference](consul.md#agent-configuration) has further details.

The agent obeys the keys in the tables, unless a row says otherwise.
A key with **no effect** logs a warning, and a **refused** key stops the start with a
message that names a remedy. Neither happens for an empty string, an empty list, `null` or the values after "unless".

An unknown key or a value of the wrong form stops the start, except inside a block that has no effect.
Values have the same forms as in Consul, and `synod consul configuration-reference` prints them. Keys may have any letter case.
A number or a boolean may stand in quotes, and one string may stand for a list. A dot means nesting: write `ports.http` as
`ports { http = 8500 }`."""


def by_treatment(section: str) -> str:
    """Keeps a table of the keys that some agent obeys, and lists the others once for each reason."""
    rows = table_rows(section)
    if not rows or rows[0] != HEADER:
        return section
    obeyed: list[list[str]] = []
    others: list[tuple[str, str]] = []
    for keys, form, treatment, description in rows[1:]:
        if "Obeyed" in treatment:
            exception = re.sub(r"(Server|Client): Obeyed\.|^Obeyed$", "", treatment).strip()
            text = f"{description} {exception}".rstrip()
            obeyed.append([keys, text if re.match(EVIDENT_FORMS, form) else f"{text} The value is {form}."])
        elif found := re.fullmatch(r"(No effect|Refused)(?: unless (.+))?", treatment):
            names = ", ".join(f"{key} (unless {found[2]})" for key in keys.split(", ")) if found[2] else keys
            others.append((names, f"**{found[1]}.** {description}"))
        else:
            others.append((keys, f"**{treatment}** {description}"))
    blocks = [table(["Key", "Description"], obeyed)] if obeyed else []
    if others:
        blocks.append("\n".join(f"- {names}: {text}".rstrip() for names, text in grouped(others)))
    return replace_table(section, *blocks)


def page(binary: Binary) -> str:
    _, *rest = sections(binary.output("consul", "configuration-reference"))
    return "\n\n".join([INTRODUCTION, *map(by_treatment, rest)]) + "\n"

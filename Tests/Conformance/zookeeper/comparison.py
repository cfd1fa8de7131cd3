"""Compares the steps of two servers."""

from .script import ENDED


def compare(server, ours, theirs, reasons, newer=None):
    """Compares one section, and returns how many steps it has. Fails with every step that must not differ."""
    ended = [steps[step] for steps in (theirs, ours) for step in steps if step.endswith(f"/{ENDED}")]
    assert not ended, "\n".join(ended)
    lines, excused, newer = [], set(), newer or {}
    for step in theirs if len(theirs) >= len(ours) else ours:
        here, there = ours.get(step, "not asked"), theirs.get(step, "not asked")
        if here == newer.get(step, there):
            continue
        if step in reasons:
            excused.add(step)
        else:
            lines.append(f"{step}\n  apache {there}\n  {server:6} {here}")
            lines[-1] += f"\n  3.9.5  {newer[step]}" if step in newer else ""
    for step in set(theirs) & set(reasons) - excused:
        lines.append(f"{step} no longer differs: remove it from differences.txt")
    assert not lines, f"{len(lines)} of {len(theirs)} steps differ\n" + "\n".join(lines)
    return f"{len(theirs)} steps" + (f", {len(excused)} of them differ as they may" if excused else "")

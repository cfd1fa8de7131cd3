"""Runs `synod admin` against the members of a test cluster."""

import json
import subprocess
from typing import Any

from .commands import synod
from .servers import Member


def run(*words: str, code: int | None = 0) -> subprocess.CompletedProcess[str]:
    return synod("admin", *words, code=code, timeout=120)


def admin(member: Member, *words: str, code: int | None = 0) -> Any:
    """The JSON that the command prints over the member's local socket."""
    return json.loads(run(*words, "--json", f"--data-dir={member.directory}", code=code).stdout)


def refusal(member: Member, *words: str, code: int = 1) -> str:
    return run(*words, f"--data-dir={member.directory}", code=code).stderr


def findings(member: Member) -> list[tuple[str, str]]:
    return [(each["severity"], each["check"]) for each in admin(member, "doctor", code=None)["findings"]]


def roles(member: Member) -> dict[str, str]:
    return {each["name"]: each["role"] for each in admin(member, "status", code=None)["members"]}

#!/usr/bin/env python3
"""What others use of the libraries and of the commands is still there. Tests/Compatibility/Interface has the public declarations
of each library and the flags of each command, a line each: lines are added (`--record`), and none goes. The compiler says what there
is of the modules of a build, and the help what there is of commands.

The comparison fails for a declaration that is gone, a further case of an enumeration, and a further requirement without a
default. A function may take more parameters with defaults, though that breaks a program that passes the function itself on.
The lines are the compiler's words: record them again when another version of Swift says the same differently.
"""

import argparse
import json
import os
import re
import subprocess
import tempfile

from harness import places
from harness.declarations import listing, losses
from harness.report import Report, Skip, expect

RECORDED = os.path.join(places.ROOT, "Tests", "Compatibility", "Interface")


def libraries():
    """Those that the manifest offers."""
    with open(os.path.join(places.ROOT, "Package.swift")) as manifest:
        return sorted(re.findall(r'"(\w+)"', re.search(r"let libraries: \[String\] = \[(.*?)\]", manifest.read(), re.S)[1]))


class Build:
    """The newer of the release and debug builds, and what the compiler says of its modules."""

    def __init__(self, folder):
        path = places.newest_built("description.json", folder)
        if not path:
            raise SystemExit(f"{folder} has no build: run make checked")
        self.products = os.path.dirname(path)
        with open(path) as description:
            commands = json.load(description)["swiftCommands"].values()
        self.commands = {command["moduleName"]: command for command in commands}

    def has(self, library):
        return library in self.commands and os.path.exists(self.commands[library]["moduleOutputPath"])

    def listing(self, library):
        """Its public declarations."""
        command = self.commands[library]
        options = command["otherArguments"]
        # Where the modules of C libraries are.
        for_clang = [word for option in zip(options, options[1:]) if option[0] == "-Xcc" for word in option]
        extract = os.path.join(os.path.dirname(os.path.realpath(command["executable"])), "swift-symbolgraph-extract")
        with tempfile.TemporaryDirectory(prefix="synod-interface-") as folder:
            done = subprocess.run(
                [extract, "-module-name", library, "-I", command["importPath"],
                 "-target", options[options.index("-target") + 1], "-minimum-access-level", "public",
                 "-skip-synthesized-members", "-output-dir", folder, *for_clang], capture_output=True, text=True)
            expect(done.returncode == 0, done.stdout + done.stderr)
            graphs = []
            for name in os.listdir(folder):
                with open(os.path.join(folder, name)) as graph:
                    graphs.append(json.load(graph))
        return listing(graphs)


def flags(program):
    """Each command with each flag that its help lists."""
    def told(*words):
        return subprocess.run(
            [program, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60).stdout

    lines = set()
    for command in re.findall(r"^  ([a-z]+)\s+[A-Z]", told("help"), re.MULTILINE):
        names = re.findall(r"(?:^ +|\[|\| )(--[a-z][a-z-]*)", told(command, "--help"), re.MULTILINE)
        lines |= {command, *(f"{command} {name}" for name in names)}
    return sorted(lines)


def compare(name, present, records):
    """- Parameter records: writes down what is new."""
    path = os.path.join(RECORDED, f"{name}.txt")
    known = []
    if os.path.exists(path):
        with open(path) as lines:
            known = lines.read().splitlines()
    expect(present, "there is nothing")
    lost = losses(known, present)
    expect(not lost, "what others wrote does not work any more:\n" + "\n".join(lost))
    if records:
        with open(path, "w") as lines:
            lines.writelines(f"{line}\n" for line in sorted({*known, *present}))
    expect(known or records, "nothing is recorded: see --record")
    return f"{len(known)} lines, {len(set(present) - set(known))} new"


def compare_library(build, name, records):
    if not build.has(name):
        raise Skip("it was not built")
    return compare(name, build.listing(name), records)


def compare_command(program, name, records):
    if not os.path.exists(program):
        raise Skip("it was not built")
    return compare(name, flags(program), records)


def finds_losses():
    """Of each pair the second does not do for a program that uses the first, or does."""
    for old, new, count in [
        ("A: func f()", "A: func g()", 1),
        ("A: func f(_ x: Int)", "A: func f(_ x: Int, y: [A: B], z: Int = …)", 1),
        ("A: func f(_ x: Int)", "A: func f(_ x: Int, y: Int = …, z: (A, B) -> C = …) -> Int", 1),
        ("A: func f(_ x: Int)", "A: func f(w: Int = …, _ x: Int = …, y: (A, B) -> C = …)", 0),
        ("A: func f(_ x: Int = …)", "A: func f(_ x: Int)", 1),
        ("A: var x: Int { get }", "A: var x: Int", 0),
        ("A: var x: Int", "A: var x: Int { get }", 1),
        ("A: case x", "A: case y", 2),
        ("A: case x(Int)", "A: case x(Int, y: Int = …)", 2),
        ("protocol P : Q", "P requires func f()", 2),
        ("P requires func f()", "P: func f()", 0),
        ("P: func f()", "P requires func f()", 1),
    ]:
        found = losses([old], [new])
        expect(len(found) == count, f"{old} and {new}: {found}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", default=".build", help="the scratch folder of the build (%(default)s)")
    parser.add_argument("--record", action="store_true", help="add what is new, as when a release comes out")
    options = parser.parse_args()
    build, report = Build(options.build), Report("public interface")
    report.check("what is lost is found", finds_losses)
    report.check_together([(library, compare_library, build, library, options.record) for library in libraries()])
    built = build.products
    server = os.environ.get("SYNOD_BINARY", os.path.join(built, "synod"))
    report.check("synod", compare_command, server, "synod", options.record)
    report.check("synod-lab", compare_command, os.path.join(built, "synod-lab"), "synod-lab", options.record)
    return report.close()


if __name__ == "__main__":
    raise SystemExit(main())

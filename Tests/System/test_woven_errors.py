"""A woven program behaves as its source does, and with the switch set as the source with that one error."""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

from harness import places

sys.path.insert(0, os.path.join(places.ROOT, "scripts"))

import weaving  # noqa: E402

SOURCE = r'''
struct Counter {
    var start = 1
    // A brace in a comment: {
    var label: String { "}\(start > 0 ? "{" : "")" + "a" }
    func sum(to end: Int) -> Int {
        var sum = start
        for number in 0..<end { sum += number }
        return sum
    }
}
@main enum Program {
    static func main() { print(Counter().sum(to: 4), Counter().label) }
}
'''
ERRORS = {1: ("0..<end", "0...end"), 2: ("sum += number", "sum -= number"), 3: ('+ "a"', '+ "b"'), 4: ("start = 1", "start = 2")}


def test_each_switch_brings_its_own_error_and_no_other():
    edits = [weaving.Edit.replacing(old, new, SOURCE, number) for number, (old, new) in ERRORS.items()]
    text, lines = weaving.weave(SOURCE, edits, "mutant")
    numbers = sorted(number for number, _ in lines)
    assert numbers == [1, 2, 3], f"woven are {numbers}; the fourth error is in no body"
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "Program.swift").write_text(text + weaving.declaration("mutant"))
        subprocess.run(["swiftc", "-parse-as-library", "Program.swift", "-o", "program"], cwd=folder, check=True)
        printed = [
            subprocess.check_output([f"{folder}/program"], env={weaving.VARIABLE: str(number)}, text=True).strip()
            for number in range(4)]
    assert printed == ["7 }{a", "11 }{a", "-5 }{a", "7 }{b"], f"the program printed {printed}"

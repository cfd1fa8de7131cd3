"""Asks Apache ZooKeeper and a server the same things, byte by byte, and compares what they answer.

Each runs alone and new. With SYNOD_TEST_SERVER=apache two of Apache's are compared, which shows that the script asks
nothing whose answer is chance. `differences.txt` lists the steps that may differ, each with its reason; a line there
that is no longer needed is a failure too.

Apache's versions differ from one another as well. Where 3.9.5 answers otherwise than Debian's 3.8.0, its answer
stands in `zookeeper/answers-3.9.5.txt` and is the one that counts. After a change of the script,
SYNOD_TEST_RECORD_JARS=FOLDER writes that file anew, with the jars of that version (PyPI's pyspark 4.3.0 has them).
"""

import os

import pytest
from harness import zookeeper as servers
from harness.client_suites import allowed
from harness.options import SERVER
from zookeeper.comparison import compare
from zookeeper.script import SECTIONS, run

HERE = os.path.dirname(os.path.abspath(__file__))
NEWER = os.path.join(HERE, "zookeeper", "answers-3.9.5.txt")
#: Requests to each server when every section runs.
LEAST_REQUESTS = 400
RECORD_JARS = os.environ.get("SYNOD_TEST_RECORD_JARS")
KIND = "apache" if RECORD_JARS else SERVER


def transcribe(kind, **settings):
    with servers.start(kind, **settings) as cluster:
        return run(cluster.members[0].address)


def newer_answers():
    """{step: answer} of the later version where it differs."""
    with open(NEWER) as file:
        return dict(line.rstrip("\n").split("\t", 1) for line in file if "\t" in line)


def record(ours, theirs):
    with open(NEWER, "w") as file:
        file.write("# Written by test_zookeeper_differential.py: where Apache's 3.9.5 differs from 3.8.0.\n")
        for section, steps in theirs.items():
            file.writelines(f"{step}\t{ours[section][step]}\n" for step in steps if ours[section][step] != steps[step])


@pytest.fixture(scope="module")
def transcripts():
    """The steps of the server, those of Apache's, and the number of requests."""
    theirs, _ = transcribe("apache")
    ours, count = transcribe(KIND, **({"jars": RECORD_JARS} if RECORD_JARS else {}))
    if RECORD_JARS:
        record(ours, theirs)
    return ours, theirs, count


@pytest.mark.parametrize("section", SECTIONS)
def test_the_answers_are_those_of_apache_zookeeper(transcripts, section):
    ours, theirs, _ = transcripts
    reasons = allowed("zookeeper") if KIND != "apache" else {}
    newer = newer_answers() if KIND != "apache" or RECORD_JARS else {}
    print(compare(KIND, ours[section], theirs[section], reasons, newer))


def test_the_whole_script_runs(transcripts):
    _, _, count = transcripts
    assert count >= LEAST_REQUESTS

"""Apache Curator's recipes against three processes, of which the leader is killed midway.

`zookeeper/Recipes.java` is compiled at run time against Debian's jars and says for each recipe how it went.
"""

import os
import re
import shutil
import subprocess
import tempfile

import pytest
from harness import zookeeper as servers
from harness.options import SERVER

HERE = os.path.dirname(os.path.abspath(__file__))
JARS = ("zookeeper", "curator-framework", "curator-recipes", "curator-x-discovery", "slf4j-nop")


def run(kind):
    """(what it said, what went wrong on the way)."""
    class_path, source = servers.class_path(*JARS), os.path.join(HERE, "zookeeper", "Recipes.java")
    if not shutil.which("javac"):
        pytest.skip("javac is not on this machine (Debian: default-jdk-headless)")
    with tempfile.TemporaryDirectory() as classes, servers.start(kind, 3) as cluster:
        subprocess.run(["javac", "-XDsuppressNotes", "-d", classes, "-cp", class_path, source], check=True)
        with open(os.path.join(classes, "errors"), "w+") as errors:
            client = subprocess.Popen(
                ["java", "-cp", f"{class_path}:{classes}", "Recipes", cluster.addresses],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True)
            try:
                ready = client.stdout.readline()
                if ready == "READY\n":
                    leader = cluster.leader()
                    assert leader, "nobody leads"
                    leader.kill()
                    said, _ = client.communicate("\n", timeout=300)
                else:
                    said = ready
            finally:
                client.kill()
                client.wait()
            errors.seek(0)
            return said, errors.read()


def test_each_recipe_works_through_the_loss_of_the_leader(subtests):
    said, errors = run(SERVER)
    print(errors[-6000:])
    verdicts = re.findall(r"^(ok|failed) ([^:\n]+)(?:: (.*))?$", said, re.MULTILINE)
    for verdict, name, why in verdicts:
        with subtests.test(name):
            assert verdict == "ok", why
    assert len(verdicts) == 10

"""Secrets with line ends work, and inputs that have no effect are reported."""


from harness import places
from harness.commands import synod
from harness.configured_agent import ROOT_TOKEN, Agent
from harness.servers import Cluster, free_port
from harness.terminal import Terminal


def test_a_backup_with_secrets_from_files_and_unused_s3_flags(tmp_path):
    backup, secret = tmp_path / "backup", tmp_path / "secret"
    flags = [f"--listen-consul=127.0.0.1:{free_port()}", "--consul-acl=deny", f"--consul-acl-token={ROOT_TOKEN}\n"]
    with Cluster("synod", 1, flags=flags) as cluster:
        for text, code in (("wrong", 1), (ROOT_TOKEN, 0)):
            secret.write_text(text + "\r\n")
            synod("backup", backup, f"--endpoint={cluster.endpoints}", "--user=consul", f"--password-file={secret}",
                  code=code, timeout=120)
    for command in (["backup", "verify", backup], ["restore", backup, f"--data-dir={tmp_path}/restored"]):
        done = synod(*command, "--backup-s3-region=north", timeout=120)
        assert done.returncode == 0 and "--backup-s3-region has no effect" in done.stderr, done.stderr


def test_a_consul_server_names_the_remedy_in_place_of_peers_json(tmp_path):
    agent = Agent(tmp_path / "server", server=True, bootstrap_expect=1)
    (agent.folder / "data/raft").mkdir(parents=True)
    (agent.folder / "data/raft/peers.json").write_text("[]")
    with Terminal(str(agent.folder), places.synod(), "consul", "agent", "-config-dir=conf") as log:
        log.wait("peers.json is not applied.*synod admin recover --data-dir=")

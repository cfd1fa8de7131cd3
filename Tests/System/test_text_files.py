"""A file that is not UTF-8, an empty credential and a flag that a file would hide are refused, and leave nothing behind."""

import os

import pytest
from harness.commands import synod

SERVER = 'server = true\nbootstrap_expect = 1\nbind_addr = "127.0.0.1"\n'


def refusal(folder, *words, **environment):
    before = sorted(os.listdir(folder))
    done = synod(*words, cwd=folder, env={**os.environ, **environment}, errors="replace", timeout=30)
    assert done.returncode != 0, done.stdout
    assert sorted(os.listdir(folder)) == before
    return done.stdout + done.stderr


@pytest.mark.parametrize("encoding", ["latin-1", "utf-16", "utf-16-le"])
@pytest.mark.parametrize(("name", "text", "words"), [
    ("zoo.cfg", "dataDir=données\nclientPort=2181\n", ["zookeeper", "zoo.cfg"]),
    ("synod.yaml", "data-dir: données\n", ["serve", "--config-file=synod.yaml"]),
    ("consul.hcl", 'data_dir = "données"\n' + SERVER, ["consul", "agent", "-config-file=consul.hcl"]),
    ("web.hcl", 'service { name = "café" }\n', ["consul", "services", "register", "web.hcl"]),
    ("rules.hcl", 'key "café" { policy = "deny" }\n', ["consul", "acl", "policy", "create", "-name=p", "-rules=@rules.hcl"]),
    ("password", "café\n", ["backup", "file", "--user=root", "--password-file=password"]),
    ("history", "0 invoke write é\n", ["linearizable", "--model", "register", "history"]),
    ("run", "P1: local # café\n", ["lab", "solve", "run"]),
])
def test_a_file_in_another_encoding_is_named_with_the_cause(tmp_path, name, text, words, encoding):
    (tmp_path / name).write_text(text, encoding)
    said = refusal(tmp_path, *words)
    assert f"{name}: " in said and "line 1 is not UTF-8" in said, said


def test_a_setting_in_the_environment_must_be_utf_8(tmp_path):
    said = refusal(tmp_path, "serve", SYNOD_DATA_DIR=os.fsdecode(b"donn\xe9es"))
    assert "SYNOD_DATA_DIR is not valid UTF-8" in said


def test_a_comment_does_not_swallow_a_file_with_carriage_returns(tmp_path):
    (tmp_path / "consul.hcl").write_bytes(b'# Production\rdata_dir = "data"\rno_such_key = 1\r')
    assert "no_such_key" in refusal(tmp_path, "consul", "validate", "consul.hcl")


@pytest.mark.parametrize("text", ["", "\n", "\ufeff\r\n"])
@pytest.mark.parametrize("words", [
    ["backup", "file", "--user=root", "--password-file=secret"],
    ["admin", "status", "--endpoint=127.0.0.1:2381", "--user=root", "--password-file=secret"],
    ["consul", "kv", "get", "-token-file=secret", "key"],
    ["consul", "login", "-method=m", "-bearer-token-file=secret", "-token-sink-file=token"],
])
def test_an_empty_credential_file_is_an_error(tmp_path, words, text):
    (tmp_path / "secret").write_text(text, "utf-8")
    assert "secret is empty" in refusal(tmp_path, *words)


@pytest.mark.parametrize("invisible", ["\ufeff", "\u00a0"])
def test_an_invisible_character_does_not_turn_a_security_key_off(tmp_path, invisible):
    (tmp_path / "zoo.cfg").write_text(f"clientPort=2181\ndataDir=data\n{invisible}sessionRequireClientSASLAuth=true\n", "utf-8")
    assert "resembles the security setting" in refusal(tmp_path, "zookeeper", "zoo.cfg")


def test_a_configuration_file_hides_no_setting(tmp_path):
    (tmp_path / "synod.yaml").write_text("name: a\n")
    assert "--data-dir would be ignored" in refusal(tmp_path, "serve", "--config-file=synod.yaml", "--data-dir=data")
    assert "SYNOD_DATA_DIR would be ignored" in refusal(tmp_path, "serve", "--config-file=synod.yaml", SYNOD_DATA_DIR="data")

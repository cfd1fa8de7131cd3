"""`consul validate` applies the table of configuration keys to files, and the help and the manual follow it."""

import json
import re

import pytest
from harness.commands import synod

SECRET = "s3cret"
SERVER = 'server = true\ndata_dir = "data"\n'
CLIENT = 'retry_join = ["127.0.0.1"]\ndata_dir = "data"\n'


def consul(*words, folder=None):
    return synod("consul", *words, cwd=folder)


def validate(folder, role, text):
    (folder / "role.hcl").write_text(role)
    (folder / "site.hcl").write_text(text)
    return consul("validate", "role.hcl", "site.hcl", folder=folder)


@pytest.mark.parametrize("text, message", [
    ('retry_jion = ["a"]', "site.hcl: retry_jion is not a configuration key: correct or remove it; did you mean retry_join?"),
    ("dns_config { only_pasing = true }", "did you mean only_passing?"),
    ('default_policy = "deny"', "did you mean acl.default_policy?"),
    ('dns_config { recursors = ["192.0.2.1"] }', "did you mean recursors at the top level?"),
    ("ports.http = 1", "write it as nested blocks"),
    ("dev = true", "dev is not a configuration key"),
    ("retry_join = true", "retry_join has an invalid value: expected a list of strings"),
    ("ports { http = 85.5 }", "ports.http has an invalid value: expected an integer"),
    ('retry_interval = "30"', "retry_interval has an invalid value: expected a duration"),
    ("telemetry = true", "telemetry has an invalid value: expected a block"),
    ('log_level = "verbose"', "log_level has an invalid value"),
    (f'encrypt = "{SECRET}"', "encrypt has an invalid value: expected 16, 24 or 32 bytes in base64"),
    (f'acl {{ tokens {{ agent = ["{SECRET}"] }} }}', "acl.tokens.agent has an invalid value"),
    ('service { name = "web" tag = ["a"] }', "service.tag is not a configuration key: correct or remove it; did you mean tags"),
    ('services = [{ name = "web" checks = [{ ttl = "9s" timout = "1s" }] }]', "services.checks.timout is not"),
    ('service { name = "web" connect { sidecar_service { prot = 1 } } }', "did you mean port?"),
    ("auto_config { enabled = true }", "auto_config.enabled is not supported by Synod"),
    ('unix_sockets { mode = "0700" }', "unix_sockets.mode is not supported by Synod"),
])
def test_a_mistake_is_named_without_its_value(tmp_path, text, message):
    for role in (SERVER, CLIENT):
        done = validate(tmp_path, role, text)
        assert done.returncode == 1 and message in done.stderr and SECRET not in done.stderr, done.stderr


@pytest.mark.parametrize("role, text, message", [
    (CLIENT, "bootstrap_expect = 3", "bootstrap_expect is not supported on a client agent: set server = true"),
    (SERVER, "bootstrap = true bootstrap_expect = 3", "remove one of them"),
])
def test_settings_that_contradict_each_other_are_refused(tmp_path, role, text, message):
    done = validate(tmp_path, role, text)
    assert done.returncode == 1 and message in done.stderr, done.stderr


def test_other_spellings_of_keys_and_values_are_accepted(tmp_path):
    settings = {
        "Datacenter": "East", "log_level": "INFO", "ports": [{"http": "8500", "dns": 8600.0}], "recursors": "192.0.2.1",
        "enable_local_script_checks": "true", "ui_config": None,
        "Service": {"Name": "web", "Port": "8080", "Tags": "a", "EnableTagOverride": True, "Weights": [{"Passing": 2.0}],
                    "Check": {"ScriptArgs": ["true"], "Interval": "9s", "DeregisterCriticalServiceAfter": "1h"}},
    }
    done = validate(tmp_path, SERVER, json.dumps(settings))
    assert done.stdout == "Configuration is valid!\n", done.stderr


def test_keys_without_effect_are_reported_for_the_role(tmp_path):
    text = f"""
        telemetry {{ anything = 1 }} ports {{ grpc = 8502 serf_wan = -1 }} ui = false disable_update_check = true
        max_query_time = "600s" acl {{ token_ttl = "9s" tokens {{ initial_management = "{SECRET}" }} }}
    """
    shared = ["ports.grpc has no effect in Synod; there is no service mesh", "telemetry has no effect in Synod"]
    for role, own in (
        (SERVER, "acl.token_ttl has no effect on a server; servers do not cache tokens"),
        (CLIENT, "acl.tokens.initial_management has no effect on a client agent; only servers use it"),
    ):
        assert validate(tmp_path, role, text).stdout.splitlines() == [own, *shared, "Configuration is valid!"]


def test_the_help_sorts_flags_by_what_they_do():
    sections = re.split(r"(?m)^(?:Ignored|Refused) Options", consul("agent", "-h").stdout)
    used, ignored, refused = (set(re.findall(r"(?m)^  -([\w-]+)", section)) for section in sections)
    assert {"allow-write-http-from", "bootstrap", "node-id", "ui"} <= used
    assert {"log-rotate-bytes", "retry-max"} <= ignored
    assert refused == {"serf-lan-allowed-cidrs", "serf-wan-allowed-cidrs"}

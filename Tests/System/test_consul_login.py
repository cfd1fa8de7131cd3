"""JWT logins with keys from a URL, set up with the CLI as a provisioning script would."""

import base64
import http.server
import json
import os
import ssl
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness.certificates import Authority
from harness.commands import synod
from harness.configured_agent import ROOT_TOKEN, Agent

CURVES = {"ES256": ("P-256", 32), "ES384": ("P-384", 48), "ES512": ("P-521", 66)}


def encoded(data):
    return base64.urlsafe_b64encode(data if isinstance(data, bytes) else json.dumps(data).encode()).decode().rstrip("=")


def openssl(*words, data=b""):
    return subprocess.run(["openssl", *map(str, words)], input=data, capture_output=True, check=True).stdout


def new_key(folder, algorithm, **claims):
    """A public JWK, and a JWT that it verifies."""
    name, key, message = os.urandom(4).hex(), folder / "key.pem", folder / "message"
    claims = {"exp": int(time.time()) + 3600, "sub": "web", **claims}
    message.write_text(encoded({"alg": algorithm, "kid": name}) + "." + encoded(claims))
    curve, size = CURVES.get(algorithm, (None, 32))
    kind = ["EC", "-pkeyopt", f"ec_paramgen_curve:{curve}"] if curve else ["RSA" if algorithm == "RS256" else "ED25519"]
    openssl("genpkey", "-algorithm", *kind, "-out", key)
    public = openssl("pkey", "-in", key, "-pubout", "-outform", "DER")
    digest = [] if algorithm == "EdDSA" else ["-digest", f"sha{algorithm[2:]}"]
    signature = openssl("pkeyutl", "-sign", "-rawin", "-inkey", key, "-in", message, *digest)
    if curve:
        numbers = openssl("asn1parse", "-inform", "DER", data=signature).splitlines()[1:]
        signature = b"".join(int(line.split(b":")[-1], 16).to_bytes(size, "big") for line in numbers)
        fields = {"kty": "EC", "crv": curve, "x": encoded(public[-2 * size:-size]), "y": encoded(public[-size:])}
    elif digest:
        fields = {"kty": "RSA", "n": encoded(public[-261:-5]), "e": "AQAB"}
    else:
        fields = {"kty": "OKP", "crv": "Ed25519", "x": encoded(public[-size:])}
    return {"kid": name, **fields}, f"{message.read_text()}.{encoded(signature)}"


class KeySet(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.requests += 1
        body = json.dumps({"keys": self.server.keys}).encode()
        self.send_response(self.server.status)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Location", self.server.config["JWKSURL"].replace("https", "http"))
        self.end_headers()
        self.wfile.write(body)


@pytest.fixture
def provider(tmp_path):
    authority, context = Authority(str(tmp_path)), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*authority.sign("provider"))
    with http.server.HTTPServer(("127.0.0.1", 0), KeySet) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        server.keys, server.status, server.requests = [], 200, 0
        server.config = {"JWKSURL": f"https://127.0.0.1:{server.server_port}/keys", "ClaimMappings": {"sub": "name"},
                         "JWKSCACert": (tmp_path / "authority.pem").read_text(), "JWTSupportedAlgs": ["RS256", "EdDSA", *CURVES]}
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture(scope="module")
def agent(tmp_path_factory):
    server = Agent(tmp_path_factory.mktemp("login") / "one", server=True, acl={"enabled": True, "default_policy": "deny"})
    with server.running() as server.log:
        (server.folder / "secret").write_text(ROOT_TOKEN + "\n")
        assert "Unknown format" in consul(server, "acl bootstrap -format=yaml", token="", code=1)
        assert json.loads(consul(server, "acl bootstrap -format=json secret", token=""))["SecretID"] == ROOT_TOKEN
        yield server


def consul(agent, line, *more, token=ROOT_TOKEN, code=0):
    environment = {**os.environ, "CONSUL_HTTP_ADDR": f"127.0.0.1:{agent.port}", "CONSUL_HTTP_TOKEN": token}
    done = synod("consul", *line.split(), *more, env=environment, cwd=agent.folder, code=code)
    return done.stderr if code else done.stdout


def acl(agent, line, *more):
    return json.loads(consul(agent, f"acl {line}", *more, "-format=json"))


def add_method(agent, name, config):
    """Returns a function that logs in, and returns the status."""
    acl(agent, f"auth-method create -name={name} -type=jwt -config", json.dumps(config))
    acl(agent, f"binding-rule create -method={name} -bind-name=${{value.name}}")
    return lambda jwt: agent.api.ask("POST", "acl/login", {"AuthMethod": name, "BearerToken": jwt})[0]


def test_logins_follow_the_rotation_of_keys(agent, provider, tmp_path):
    log_in = add_method(agent, "rotating", provider.config)
    (old, old_jwt), *new = (new_key(tmp_path, algorithm) for algorithm in ("EdDSA", "RS256", *CURVES))
    provider.keys = [{"kty": "oct", "k": "AA"}, old, {**new[0][0], "use": "enc"}]
    assert (log_in(old_jwt), log_in(new[0][1])) == (200, 403)
    provider.keys = [key for key, _ in new]
    assert [log_in(jwt) for _, jwt in new] == [200] * 4

    start, provider.requests = time.monotonic(), 0
    with ThreadPoolExecutor(20) as pool:
        assert set(pool.map(log_in, [old_jwt, new[0][1][:-8] + "A" * 8] * 10)) == {403}
    assert provider.requests <= time.monotonic() - start + 1


def test_known_keys_outlast_a_failing_provider(agent, provider, tmp_path):
    log_in = add_method(agent, "failing", provider.config)
    key, jwt = new_key(tmp_path, "EdDSA")
    provider.keys = [key]
    assert log_in(jwt) == 200
    assert add_method(agent, "untrusted", {**provider.config, "JWKSCACert": ""})(jwt) == 500
    agent.log.wait("auth method untrusted: .*certificate")
    for status, keys, cause in ((302, [], "302 Found"), (200, [key] * 129, "128 keys"), (200, ["x" * 300_000], "262144 bytes"),
                                (200, None, "not a JSON Web Key Set")):
        provider.status, provider.keys = status, keys
        assert (log_in("unknown"), log_in(jwt)) == (500, 200)
        agent.log.wait(f"auth method failing: .*{cause}")
    for field, value in ("JWKSURL", "keys.json"), ("JWKSCACert", "none"), ("JWTValidationPubKeys", ["both"]):
        config = json.dumps({**provider.config, field: value})
        assert field in consul(agent, "acl auth-method update -name=failing -config", config, code=1)


@pytest.mark.parametrize(("name", "algorithm", "claims", "selector", "status"), [
    ("single", "RS256", {"team": "staff"}, 'value.team != "guests"', 200),
    ("list", "RS256", {"team": ["staff", "guests"]}, 'value.team != "guests"', 403),
    ("absent", "RS256", {}, 'value.team == ""', 200),
    ("nameless", "RS256", {"sub": None}, "", 403),
    ("curve", "ES256", {}, "", 200)])
def test_rules_judge_whole_claims_under_any_algorithm(agent, provider, tmp_path, name, algorithm, claims, selector, status):
    key, jwt = new_key(tmp_path, algorithm, **claims)
    provider.keys = [key]
    config = {**provider.config, "JWTSupportedAlgs": [], "ClaimMappings": {"sub": "name", "team": "team"}}
    acl(agent, f"auth-method create -name={name} -type=jwt -config", json.dumps(config))
    acl(agent, f"binding-rule create -method={name} -bind-name=job${{value.name}}", f"-selector={selector}")
    assert agent.api.ask("POST", "acl/login", {"AuthMethod": name, "BearerToken": jwt})[0] == status


def test_the_cli_binds_policies_and_logs_in(agent, provider, tmp_path):
    key, jwt = new_key(tmp_path, "EdDSA")
    provider.keys = [key]
    add_method(agent, "cli", provider.config)
    acl(agent, "auth-method update -name=cli -max-token-ttl=1h -token-locality=global")
    acl(agent, "policy create -name=web -rules", '{"key": [{"a": {"policy": "read",}},]}')
    (rule,) = acl(agent, "binding-rule list -method=cli")
    acl(agent, f"binding-rule update -id={rule['ID'][:12]} -bind-type=policy")
    templated = "binding-rule create -method=cli -bind-type=templated-policy -bind-name=builtin/node"
    assert "BindVars" in consul(agent, f"acl {templated}", code=1)
    acl(agent, templated, "-bind-vars=name=${value.name}")
    (agent.folder / "jwt").write_text(jwt + "\n")
    consul(agent, "login -method=cli -bearer-token-file=jwt -token-sink-file=token", token="")
    token = acl(agent, "token read -self -token-file=token")
    assert token["TemplatedPolicies"] == [{"TemplateName": "builtin/node", "TemplateVariables": {"name": "web"}}]
    assert token["ExpirationTime"] and not token["Local"]
    assert '{"key": ' in consul(agent, f"acl token read -expanded -accessor-id={token['AccessorID']}")
    consul(agent, "logout -token-file=token")
    assert "ACL not found" in consul(agent, "acl token read -self -token-file=token", code=1)
    assert provider.config["JWKSURL"] in consul(agent, "acl auth-method read -name=cli")
    consul(agent, "acl auth-method delete -name=cli")
    assert "cli:" not in consul(agent, "acl auth-method list")


def test_the_cli_appends_and_replaces_templated_policies(agent):
    (agent.folder / "more.hcl").write_text('TemplatedPolicy "builtin/service" { Name = "api" }\n')
    for flags, expected in (("-templated-policy=builtin/dns", ["dns"]),
                            ("-append-templated-policy-file=more.hcl", ["dns", "service"]),
                            ("-replace-templated-policy=builtin/node -var=name:n", ["node"])):
        token = acl(agent, f"token update -accessor-id=anonymous {flags} -append-service-identity={expected[-1]}")
        assert [each["TemplateName"].removeprefix("builtin/") for each in token["TemplatedPolicies"]] == expected
    assert len(token["ServiceIdentities"]) == 3
    assert "name is required" in consul(agent, "acl token create -templated-policy=builtin/node", code=1)
    assert 'node "n"' in acl(agent, "templated-policy preview -name=builtin/node -var=name:n")["Rules"]
    secret = acl(agent, "token create -templated-policy=builtin/nomad-server")["SecretID"]
    assert "Modify Index" in consul(agent, "acl policy list -meta", token=secret)
    for kind in "dns", "recovery":
        consul(agent, f"acl set-agent-token {kind} {secret}")

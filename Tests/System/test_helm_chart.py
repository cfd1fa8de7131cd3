"""The Helm chart, installed against a real API server and StatefulSet controller.

No container runtime takes part: `harness.kubelet` runs the pods' commands in namespaces. The Prometheus Operator and
cert-manager do not run either, and nothing enforces the NetworkPolicy.
"""

import contextlib
import http.server
import itertools
import json
import os
import shutil
import signal
import socket
import subprocess
import textwrap
import threading
from pathlib import Path

import pytest
from harness import alerts, control_plane, places, programs, s3
from harness.certificates import Authority
from harness.gateway import Gateway, decode
from harness.helm_release import CHART, Release, Writer
from harness.kubelet import Kubelet
from torture import isolation

ALL_APIS = ["etcd", "zookeeper", "consul", "chubby"]
NAMESPACES = (f"test-{number}" for number in itertools.count())


@pytest.fixture(scope="module")
def helm(tmp_path_factory):
    """Runs helm without a cluster, with the given values."""
    path = programs.ensure(control_plane.PACKAGES)["kubernetes-helm"]
    home = tmp_path_factory.mktemp("helm")
    return lambda *arguments, values: subprocess.run(
        [path, *arguments, "--values=-"], input=json.dumps(values), capture_output=True, text=True, timeout=60,
        env={"HOME": home})


@pytest.fixture(scope="module")
def kubelet(helm, tmp_path_factory):
    if os.geteuid() != 0 or not isolation.is_available():
        pytest.skip("running pods needs root and namespaces")
    if missing := [name for name in ("curl", "openssl", "pgrep") if not shutil.which(name)]:
        pytest.skip(f"not on this machine: {', '.join(missing)}")
    plane = control_plane.ControlPlane(str(tmp_path_factory.mktemp("control-plane")))
    with control_plane.private_network(), contextlib.closing(plane):
        plane.start()
        plane.define("cert-manager.io", "Certificate")
        plane.define("monitoring.coreos.com", "ServiceMonitor")
        with contextlib.closing(Kubelet(plane, tmp_path_factory.mktemp("node"))) as kubelet:
            kubelet.start()
            yield kubelet


@pytest.fixture
def release(kubelet):
    with contextlib.closing(Release(kubelet, next(NAMESPACES))) as release:
        yield release


def test_chart_passes_lint_and_names_this_release(helm):
    done = helm("lint", "--strict", CHART, values={})
    assert done.returncode == 0, done.stdout + done.stderr
    version = subprocess.check_output([places.synod(), "version"], text=True).split()[1]
    assert f'image: "synod:{version}"' in helm("template", CHART, values={}).stdout


@pytest.mark.parametrize("values, message", [
    ({"replica": 5}, "'replica' not allowed"),
    ({"replicas": 0}, "/replicas"),
    ({"replicas": "three"}, "/replicas"),
    ({"apis": ["etcd", "zookeper"]}, "/apis/1"),
    ({"apis": []}, "/apis"),
    ({"prometheusRule": {"enabled": True}}, "needs serviceMonitor.enabled"),
    ({"tls": {"peer": {"enabled": True}}}, "'peer' not allowed"),
    ({"tls": {"clients": {"enable": True}}}, "'enable' not allowed"),
    ({"backup": {"s3": {"bucket": "b"}}}, "'bucket' not allowed"),
    ({"backup": {"interval": "hourly"}}, "/backup/interval"),
    ({"resources": {"limit": {"cpu": 1}}}, "'limit' not allowed"),
    ({"networkPolicy": {"clients": [{"podSelector": {"matchLabel": {"a": "b"}}}]}}, "'matchLabel' not allowed"),
    ({"tls": {"peers": {"enabled": True}}}, "needs tls.peers.secretName"),
    ({"tls": {"clients": {"secretName": "s"}}}, "needs tls.clients.enabled"),
    ({"tls": {"certManager": {"issuerRef": {"name": "ca"}}}}, "needs tls.peers.enabled or"),
    ({"peerSecretName": "s", "tls": {"peers": {"enabled": True, "secretName": "t"}}}, "peerSecretName and tls.peers.enabled"),
    ({"consulDNS": True}, "needs consul in apis"),
    ({"backup": {"claimName": "c", "s3": {"url": "s3://b", "secretName": "s"}}}, "cannot be used together"),
    ({"backup": {"s3": {"secretName": "s"}}}, "need backup.s3.url"),
    ({"backup": {"s3": {"url": "s3://b", "secretName": "s"}}}, "needs backup.s3.endpoint"),
    ({"backup": {"s3": {"url": "s3://b", "endpoint": "https://s3"}}}, "needs backup.s3.secretName, or a web identity"),
    ({"backup": {"archiveInterval": "1s"}}, "need backup.claimName or"),
    ({"replicas": 1, "restoreFrom": "s3://b"}, "the settings of backup.s3"),
    ({"enabled": False}, "has no effect without"),
    ({"restoreTo": 5}, "need restoreFrom"),
    ({"restoreFrom": "/backups/file"}, "needs replicas=1"),
])
def test_a_mistaken_value_is_an_error(helm, values, message):
    done = helm("template", CHART, values=values)
    assert done.returncode != 0 and message in done.stderr, done.stderr


@pytest.mark.skipif(not shutil.which("promtool"), reason="promtool is not on this machine")
def test_the_alert_rules_fire_only_for_their_own_release(helm, tmp_path):
    done = helm("template", "synod", CHART, "--namespace=ours", "--show-only=templates/prometheusrule.yaml",
                values={"serviceMonitor": {"enabled": True}, "prometheusRule": {"enabled": True}})
    assert done.returncode == 0, done.stderr
    rules = tmp_path / "rules.yaml"
    rules.write_text(textwrap.dedent(done.stdout.partition("\nspec:\n")[2]))
    before, after = [{"up": 1, "etcd_server_has_leader": 1}] * 2, [{"up": 0}, {"up": 1, "synod_alarm_active": 1}]
    assert alerts.firing(before, after, rules, "ours/synod") == {"SynodLosesQuorum", "SynodAlarmIsRaised"}
    assert alerts.firing(before, after, rules, "theirs/synod") == set()


def test_lists_may_be_commented_out_and_a_large_revision_stays_exact(helm):
    empty = dict.fromkeys(["extraArgs", "extraEnv", "extraVolumes", "tolerations", "podLabels", "affinity"])
    done = helm("template", CHART, values={**empty, "replicas": 1, "restoreFrom": "/backups", "restoreTo": 63000000000001})
    assert 'restore-to: "63000000000001"' in done.stdout, done.stderr


def test_the_chart_is_a_conditional_dependency_with_a_web_identity(helm, tmp_path):
    shutil.copytree(CHART, tmp_path / "charts" / "synod")
    dependency = {"name": "synod", "version": "*", "condition": "synod.enabled"}
    (tmp_path / "Chart.yaml").write_text(
        json.dumps({"apiVersion": "v2", "name": "app", "version": "1.0.0", "dependencies": [dependency]}))
    values = {"backup": {"s3": {"url": "s3://b", "endpoint": "https://s3"}}, "serviceAccount": {"annotations": {"role": "arn"}}}
    done = helm("template", tmp_path, values={"synod": {"enabled": True, **values}})
    assert "kind: StatefulSet" in done.stdout and "role: arn" in done.stdout, done.stderr
    assert "kind: StatefulSet" not in helm("template", tmp_path, values={"synod": {"enabled": False}}).stdout


def test_every_group_of_values_refuses_unknown_keys():
    def open_groups(schema, path):
        found = [path] if "properties" in schema and schema.get("additionalProperties") is not False else []
        return found + [group for name, part in schema.get("properties", {}).items()
                        for group in open_groups(part, f"{path}/{name}")]

    assert open_groups({"properties": {"a": {"properties": {}}}, "additionalProperties": False}, "") == ["/a"]
    assert open_groups(json.loads(Path(CHART, "values.schema.json").read_text()), "") == []


def test_scaling_a_wiped_volume_and_a_rolling_upgrade_lose_no_acknowledged_write(release):
    release.change()
    founders, first_pods = release.members(), release.pods
    secret = release.get("secret/synod-peers")["data"]
    release.wait(lambda: "dialback" in release.pods["synod-0"].log.read_text(), "the peer port is not restricted")
    with Writer(release) as writer:
        release.change(replicas=5)
        five = release.members()
        writer.verify()

        release.change(replicas=3)
        assert release.members() == founders
        assert release.pods == first_pods, "scaling has restarted a pod"
        assert release.get("secret/synod-peers")["data"] == secret
        writer.verify()

        # One pod comes back with the volume of a member that has left, and the other without.
        release.kubectl("delete", "pvc", "data-synod-4")
        assert list(release.kubelet.volume(release.namespace, "data-synod-3").iterdir())
        release.change(replicas=5)
        members = release.members()
        assert set(members.values()) & set(five.values()) == set(founders.values())
        writer.verify()

        # The first pod is the one that could mistake itself for a new cluster.
        old_volume = release.kubelet.volume(release.namespace, "data-synod-0")
        release.kubectl("delete", "pvc", "data-synod-0", "--wait=false")
        release.kubectl("delete", "pod", "synod-0")
        release.settle()
        assert release.kubelet.volume(release.namespace, "data-synod-0") != old_volume
        assert "its vote is restored" in release.pods["synod-0"].log.read_text()
        assert release.members() == members
        writer.verify()

        release.change(image={"tag": "next"})
        assert {pod.definition["image"] for pod in release.pods.values()} == {"synod:next"}
        assert release.members() == members
        writer.verify()

        release.change(replicas=3, image={"tag": "last"})
        assert release.members() == founders
        writer.verify()


def test_a_majority_can_leave_at_once_and_stopping_all_pods_removes_no_member(release):
    release.change()
    with Writer(release) as writer:
        writer.verify()
        release.change(replicas=1)
        writer.verify()
        release.change(replicas=3)
        members = release.members()

        release.kubectl("scale", "statefulset/synod", "--replicas=0")
        release.wait(lambda: not release.pods, "the pods do not stop")
        release.kubectl("scale", "statefulset/synod", "--replicas=3")
        release.settle()
        assert release.members() == members
        writer.verify()

        release.helm("uninstall", "synod")
        release.kubelet.plane.run("kubectl", "wait", "--for=delete", "pods", "--all", f"--namespace={release.namespace}")
        assert all("stays a member" in incident for incident in release.kubelet.incidents)
        release.kubelet.incidents.clear()
        release.change()
        assert release.members() == members
        writer.verify()


def test_a_member_that_is_down_during_a_scale_down_is_removed_automatically(release):
    release.change(replicas=4, deadMemberTimeout="5s")
    pod = release.pods["synod-3"]
    pod.is_held = True
    pod.container.signal(signal.SIGKILL)
    release.wait(lambda: not pod.container, "the container does not exit")
    release.apply(replicas=3)
    release.wait_for_pods()
    assert "synod-3" in release.exec("synod-0", "synod", "admin", "member", "list")
    for pod in release.pods.values():
        pod.refresh_config_maps()
    release.wait(lambda: "synod-3" not in release.exec("synod-0", "synod", "admin", "member", "list"), "it stays a voter")
    release.kubectl("delete", "pvc", "data-synod-3")
    release.settle()
    release.change(replicas=4)
    assert "synod-3" in release.exec("synod-0", "synod", "admin", "status")


@pytest.mark.parametrize("pod, has_data, starts", [("synod-2", False, True), ("synod-3", False, False), ("synod-3", True, True)])
def test_a_new_pod_beyond_the_replicas_of_the_chart_does_not_join(tmp_path, pod, has_data, starts):
    (tmp_path / "synod").symlink_to(shutil.which("echo"))
    if has_data:
        (tmp_path / "data").mkdir()
    variables = {"PATH": f"{tmp_path}:/usr/bin:/bin", "DATA_DIR": str(tmp_path / "data"), "POD_NAME": pod,
                 "BOOTSTRAP_EXPECT": "3", "RESTORE_FROM": ""}
    done = subprocess.run(["sh", Path(CHART, "scripts/start.sh")], env=variables, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout) == ((0, "serve\n") if starts else (1, ""))
    assert ("helm upgrade" in done.stderr) != starts


def test_a_scheduled_backup_on_a_volume_restores_a_cluster(release):
    release.kubectl("create", "--filename=-", given=json.dumps({
        "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "backups"},
        "spec": {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}}))
    release.change(replicas=1, backup={"claimName": "backups", "interval": "1s", "keep": 1000})
    with release.client() as client:
        client.put("greeting", "hello")
    folder = release.kubelet.volume(release.namespace, "backups")
    earlier = set(folder.glob("*synod-0*.backup"))
    # The first new file may have been started before the write.
    release.wait(lambda: len(set(folder.glob("*synod-0*.backup")) - earlier) >= 2, "no backups appear")
    backup = max(folder.glob("*synod-0*.backup"))

    release.helm("uninstall", "synod")
    release.kubectl("delete", "pvc", "data-synod-0")
    release.kubelet.incidents.clear()
    release.change(restoreFrom=f"/backups/{backup.name}")
    release.change(restoreFrom="", replicas=3)
    with release.client("synod-2") as client:
        assert decode(client.range("greeting")["kvs"][0]["value"]) == b"hello"


class Bucket(http.server.BaseHTTPRequestHandler):
    """Records the path and the credentials of each upload, and lists no objects."""

    def do_PUT(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.server.uploads.append((self.path, self.headers["Authorization"]))
        self.respond(b"")

    def do_GET(self):
        self.respond(b"<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>")

    def respond(self, body):
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def test_every_member_uploads_backups_with_the_credentials_of_the_secret(release):
    with http.server.ThreadingHTTPServer((control_plane.ADDRESS, 9000), Bucket) as bucket:
        bucket.uploads = []
        threading.Thread(target=bucket.serve_forever, daemon=True).start()
        try:
            release.kubectl("create", "secret", "generic", "s3", "--from-literal=AWS_ACCESS_KEY_ID=test-key",
                            "--from-literal=AWS_SECRET_ACCESS_KEY=test-secret")
            release.change(backup={"interval": "1s", "s3": {
                "url": "s3://bucket/prefix", "endpoint": f"http://{control_plane.ADDRESS}:9000", "region": "north",
                "secretName": "s3"}})
            release.wait(lambda: all(any(name in path for path, _ in bucket.uploads) for name in release.pods),
                         "not all members upload a backup")
        finally:
            bucket.shutdown()
    for path, authorization in bucket.uploads:
        assert path.startswith("/bucket/prefix/") and "Credential=test-key/" in authorization and "/north/" in authorization


def test_a_new_release_restores_a_revision_from_the_encrypted_archive_of_the_old_one(release):
    key = subprocess.check_output(["age-keygen"], text=True, stderr=subprocess.DEVNULL)
    release.kubectl("create", "secret", "generic", "key", f"--from-literal=key.txt={key}")
    release.kubectl("create", "secret", "generic", "s3", f"--from-literal=AWS_ACCESS_KEY_ID={s3.ACCESS_KEY}",
                    f"--from-literal=AWS_SECRET_ACCESS_KEY={s3.SECRET_KEY}")
    with s3.Bucket(page_size=1000, host=control_plane.ADDRESS) as bucket:
        release.change(replicas=1, backup={"archiveInterval": "1s", "keySecretName": "key", "s3": {
            "url": "s3://bucket/site", "endpoint": bucket.url, "secretName": "s3"}})
        release.wait(lambda: bucket.names(".backup"), "there is no backup")
        with release.client() as client:
            revision = client.put("greeting", "hello")
            client.put("greeting", "mistake")
        release.helm("uninstall", "synod")
        release.kubectl("delete", "pvc", "data-synod-0")
        release.kubelet.incidents.clear()
        assert all(content.startswith(b"age-encryption.org/") for content in bucket.objects.values())
        release.change(restoreFrom="s3://bucket/site", restoreTo=revision)
        with release.client() as client:
            assert decode(client.range("greeting")["kvs"][0]["value"]) == b"hello"


def listening_ports(release):
    rows = [line.split() for line in release.exec("synod-0", "cat", "/proc/net/tcp").splitlines()[1:]]
    return {int(row[1].split(":")[1], 16) for row in rows if row[3] == "0A"}


def service_ports(release):
    return {port["port"] for port in release.get("service/synod")["spec"]["ports"]}


def admitted(release):
    """The sources that the NetworkPolicy admits, by port."""
    rules = release.get("networkpolicy/synod")["spec"]["ingress"]
    return {port["port"]: rule["from"] for rule in rules for port in rule["ports"]}


def test_only_the_chosen_apis_have_ports_and_the_other_objects_select_the_pods(release):
    release.change(apis=ALL_APIS, consulDNS=True, serviceMonitor={"enabled": True, "labels": {"release": "prometheus"}},
                   antiAffinity="required", podLabels={"team": "a"}, tolerations=[{"operator": "Exists"}],
                   image={"pullSecrets": ["registry"]}, extraArgs=["--consul-datacenter=north"],
                   extraEnv=[{"name": "SYNOD_QUOTA_BACKEND_BYTES", "value": "1000000000"}])
    assert service_ports(release) == {2379, 2181, 8500, 8600, 2390}
    assert listening_ports(release) == set(admitted(release)) == service_ports(release) | {2380, 2381}
    assert "north" in Gateway(release.pods["synod-0"].host.address, 8500).get("/v1/catalog/datacenters")[1]
    # The Service sends a Chubby client to any member, which must redirect it to the master.
    for name in release.pods:
        release.exec("synod-0", "synod", "chubby", "put", f"--endpoints={release.host(name)}:2390", "/ls/local/a", "b")
    assert release.metric("synod-0", "etcd_server_quota_backend_bytes") == 1e9
    assert release.get("pod/synod-0")["spec"]["containers"][0]["securityContext"]["readOnlyRootFilesystem"]

    def selected(kind, selector):
        labels = ",".join(f"{name}={value}" for name, value in selector["matchLabels"].items())
        return release.kubectl("get", kind, f"--selector={labels}", "--output=name").split()

    [peers] = admitted(release)[2380]
    assert len(selected("pods", peers["podSelector"])) == 3
    monitor = release.get("servicemonitor/synod")
    assert monitor["metadata"]["labels"]["release"] == "prometheus"
    assert selected("services", monitor["spec"]["selector"]) == ["service/synod-members"]
    targets = release.kubelet.endpoints(release.namespace, "synod-members", monitor["spec"]["endpoints"][0]["port"])
    assert ["etcd_server_has_leader 1" in Gateway(*target).get("/metrics")[1] for target in targets] == [True] * 3
    release.wait(lambda: release.get("poddisruptionbudget/synod")["status"]["disruptionsAllowed"] == 1,
                 "the budget does not allow exactly one eviction")

    release.apply(apis=["zookeeper"], consulDNS=False, extraArgs=[], networkPolicy={"clients": [], "metrics": []})
    release.wait_for_pods()
    assert service_ports(release) == {2181} and listening_ports(release) == {2181, 2380, 2381}
    assert set(admitted(release)) == {2380}


def issue(release, authority, spec):
    """Does the work of cert-manager for the `spec` of a Certificate."""
    names = [f"DNS:{name}" for name in spec["dnsNames"]] + [f"IP:{address}" for address in spec.get("ipAddresses", [])]
    usages = [f"{role}Auth" for role in ("server", "client") if f"{role} auth" in spec["usages"]]
    name = spec["commonName"]
    certificate, key = authority.sign(name, names=f"subjectAltName={','.join(names)}\nextendedKeyUsage={','.join(usages)}")
    files = {"tls.crt": certificate, "tls.key": key, "ca.crt": authority.path}
    if {"type": "CombinedPEM"} in spec.get("additionalOutputFormats", []):
        files["tls-combined.pem"] = authority.file(f"{name}.combined.pem")
        Path(files["tls-combined.pem"]).write_text(Path(key).read_text() + Path(certificate).read_text())
    release.kubectl("create", "secret", "generic", spec["secretName"],
                    *(f"--from-file={name}={path}" for name, path in files.items()))


def responds(address, context, host):
    """Whether a client port responds over TLS, with a certificate that is valid for `host`."""
    request = b"srvr" if address[1] == 2281 else b"GET / HTTP/1.1\r\nHost: synod\r\n\r\n"
    with contextlib.suppress(OSError), socket.create_connection(address, 10) as plain:
        with context.wrap_socket(plain, server_hostname=host) as connection:
            connection.sendall(request)
            return connection.recv(100).startswith((b"HTTP/1.1", b"Zookeeper"))
    return False


def test_tls_protects_the_peers_and_every_api(release, tmp_path):
    authority = Authority(str(tmp_path), signs=["alice"])
    release.context = authority.context("alice")
    release.context.check_hostname = False
    enabled = {"enabled": True}
    release.apply(apis=ALL_APIS, tls={"peers": enabled, "clients": enabled, "certManager": {"issuerRef": {"name": "ca"}}})
    for certificate in release.get("certificates")["items"]:
        issue(release, authority, certificate["spec"])
    release.settle()
    ports = service_ports(release)
    assert ports == {2379, 2281, 8501, 2390} and listening_ports(release) == ports | {2380, 2381}

    def open_ports(context, host=f"synod.{release.namespace}.svc"):
        return {port for port in ports if responds((release.pods["synod-0"].host.address, port), context, host)}

    assert open_ports(authority.context("alice")) == ports
    assert open_ports(authority.context("alice"), release.host("synod-0")) == ports
    assert open_ports(authority.context()) == set()
    assert "synod-2" in release.exec("synod-0", "synod", "admin", "status")
    # A client's certificate is from the same CA, but is not good for the peer port.
    responds((release.pods["synod-0"].host.address, 2380), release.context, "synod")
    refusal = f"its certificate is not valid for {release.host('synod-0')}"
    release.wait(lambda: refusal in release.pods["synod-0"].log.read_text(), "the peer port does not refuse a client")

    # The same Secrets work without cert-manager, and a member can join with them.
    release.change(replicas=4, tls={
        "peers": {**enabled, "secretName": "synod-peers-tls"},
        "clients": {**enabled, "secretName": "synod-clients-tls", "requireCertificates": False}})
    assert release.get("certificates")["items"] == []
    assert open_ports(authority.context()) == ports
    endpoints = ",".join(f"{release.host(name)}:2390" for name in release.pods)
    release.exec("synod-0", "synod", "chubby", "put", f"--endpoints={endpoints}", "--cacert=/etc/synod/tls/peers/ca.crt",
                 "/ls/local/a", "b")

    with pytest.raises(AssertionError, match="tls.peers.enabled and clusterDomain cannot change"):
        release.apply(tls={})

"""A plain request over HTTP/2 has no more permissions than one over HTTP/1.1."""

import subprocess

from harness.servers import Cluster, free_port


def test_an_anonymous_client_is_not_a_local_administrator():
    flags = ["--apis=etcd,consul", f"--listen-consul=127.0.0.1:{free_port()}", "--listen-consul-dns=", "--consul-acl=deny"]
    with Cluster("synod", 1, flags=flags) as cluster:
        url = f"http://127.0.0.1:{cluster.members[0].client_port}/v3/maintenance/defragment"
        for version in ("--http1.1", "--http2-prior-knowledge"):
            done = subprocess.run(
                ["curl", "-sS", "--noproxy", "*", version, "-d", "{}", url], capture_output=True, text=True, timeout=30
            )
            assert "requires an administrator" in done.stdout, done

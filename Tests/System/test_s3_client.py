"""Backups and restores against an S3 server that fails requests, and with a web identity."""

import os
import random

from harness import s3
from harness.commands import synod
from harness.secured import Mix, Secured
from harness.servers import until
from test_point_in_time import restore, wait_until_archived


def test_a_server_that_fails_every_fifth_request_loses_nothing(monkeypatch):
    for name, value in s3.ENVIRONMENT.items():
        monkeypatch.setenv(name, value)
    draw = random.Random(1)
    with s3.Bucket(page_size=2) as bucket:
        source = ["s3://bucket/site", f"--backup-s3-endpoint={bucket.url}"]
        with Secured(Mix(), flags=[f"--backup-to={source[0]}", source[1], "--archive-interval=1s"]) as server:
            member = server.members[0]
            wait_until_archived(member)
            assert bucket.counts["connections"] <= 2 < bucket.counts["requests"]
            bucket.fault = lambda method, path: draw.choice(s3.FAULTS) if draw.random() < 0.2 else None
            for _ in range(4):
                revision = member.gateway.put("key", os.urandom(200_000).hex())
                wait_until_archived(member)
            member.kill()
            assert f"revision {revision}," in restore(server, *source, "--to=latest")
            assert "is intact" in synod("backup", "verify", *source).stdout
            assert bucket.counts["faults"] > 0

            # Each download makes progress before it breaks off.
            cuts = iter(range(30))
            bucket.fault = lambda method, path: "cut" if "list-type" not in path and next(cuts, None) is not None else None
            assert f"revision {revision}," in restore(server, *source, "--to=latest")


def test_a_web_identity_token_is_exchanged_for_keys_and_read_again_when_they_expire(monkeypatch, tmp_path):
    for name in s3.ENVIRONMENT:
        monkeypatch.delenv(name, raising=False)
    token = tmp_path / "token"
    monkeypatch.setenv("AWS_WEB_IDENTITY_TOKEN_FILE", str(token))
    monkeypatch.setenv("AWS_ROLE_ARN", "arn:aws:iam::1:role/backups")
    with s3.Bucket(page_size=1000) as bucket:
        source = ["s3://bucket", f"--backup-s3-endpoint={bucket.url}", f"--backup-s3-sts-endpoint={bucket.url}"]
        token.write_text("first.jwt\n")
        bucket.web_token = "first.jwt"
        with Secured(Mix(), flags=[f"--backup-to={source[0]}", *source[1:], "--archive-interval=1s"]) as server:
            member = server.members[0]
            until(30, lambda: bucket.names(".backup"), "there is no backup")
            token.write_text("second.jwt")
            bucket.web_token, bucket.session = "second.jwt", "expired"
            revision = member.gateway.put("key", "value")
            wait_until_archived(member)
            member.kill()
            assert bucket.session == "session of arn:aws:iam::1:role/backups by second.jwt"
            assert f"revision {revision}," in restore(server, *source, "--to=latest")
            bucket.web_token = "third.jwt"
            said = restore(server, *source, "--to=latest", code=1)
            assert "InvalidIdentityToken" in said and "second.jwt" not in said + server.log()

"""The control plane of Kubernetes, unmodified, on three processes of Synod and of etcd 3.5.

API server, controller manager and scheduler come from conda-forge and reach the store over TLS with a certificate. There are
nodes by name only, so pods are scheduled and never run. In the middle of it the store's leader is killed, and comes back.

The full size and the run on etcd need SYNOD_LONG_TESTS=1. Each test continues where the one before it ended.
"""

import contextlib
import os
import tempfile

import pytest
from harness import peers, programs
from harness.certificates import Authority
from harness.kubernetes import PACKAGES, ControlPlane
from harness.options import IS_LONG
from harness.servers import Cluster

pytestmark = [pytest.mark.long, pytest.mark.release]

KINDS, PODS, OBJECTS = (["synod", "etcd-3.5"], 100, 2000) if IS_LONG else (["synod"], 30, 300)
CLIENTS = 4


@pytest.fixture(scope="module", params=KINDS)
def plane(request):
    if request.param == "etcd-3.5":
        peers.ensure()
    binaries = os.path.dirname(programs.ensure(PACKAGES)["kubernetes-server"])
    with tempfile.TemporaryDirectory(prefix="synod-kubernetes-", ignore_cleanup_errors=True) as folder:
        authority = Authority(folder, signs=["server", "member", "client"])
        with (Cluster(request.param, 3, encryption=authority, peer_encryption=authority) as cluster,
              contextlib.closing(ControlPlane(cluster, authority, folder, binaries)) as plane):
            yield plane


@pytest.fixture(scope="module")
def killed_leader(plane):
    leader = plane.cluster.leader()
    leader.kill()
    return leader


def test_the_control_plane_starts(plane):
    plane.begin()


def test_pods_are_scheduled(plane):
    plane.deploy(PODS)


def test_objects_are_created_listed_in_pages_and_deleted(plane):
    print(plane.objects("before", OBJECTS, CLIENTS))


def test_every_pod_is_replaced_after_the_leader_is_killed(plane, killed_leader):
    plane.roll(PODS)


def test_a_client_is_told_of_a_change_to_a_custom_resource(plane, killed_leader):
    plane.widgets()


def test_as_many_objects_are_created_after_the_leader_returns(plane, killed_leader):
    killed_leader.start()
    print(plane.objects("after", OBJECTS, CLIENTS))


def test_lists_come_from_the_cache_of_the_api_server(plane):
    if plane.cluster.kind != "synod":
        pytest.skip("this is required only of Synod")
    print(plane.reads_from_cache())

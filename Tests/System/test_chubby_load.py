"""A Chubby master and a proxy serve many lock waiters and large directory listings over JSON."""

import http.client
import json
import time

import pytest
from harness.cells import Cell, PlainSession, running_proxy

#: More than the 100 streams that HTTP/2 libraries commonly assume.
WAITERS = 110
#: More than the master lists on its event loop.
CHILDREN = 140


@pytest.fixture(scope="module")
def master():
    with Cell(1, "--chubby-lease=60s") as cell:
        cell.run("ls")
        yield cell.cell_endpoints


@pytest.fixture(scope="module")
def proxy(master):
    with running_proxy(master, serves="/ls/local") as address:
        yield address


@pytest.mark.parametrize("server", ["master", "proxy"])
def test_a_large_directory_is_listed(server: str, request) -> None:
    session, path = PlainSession(request.getfixturevalue(server)), f"/ls/local/{server}"
    directory = session.open(path, directory=True)["handle"]
    names = [f"{number:03}" for number in range(CHILDREN)]
    for name in names:
        session.call("Close", handle=session.open(f"{path}/{name}")["handle"])
        session.call("KeepAlive")
    listed = [child["name"] for child in session.call("ReadDir", handle=directory)["children"]]
    assert listed == names, f"the listing has {len(listed)} of {CHILDREN} children, or another order"
    session.call("KeepAlive", end=True)


def test_a_proxy_releases_a_lock_for_which_many_calls_wait(proxy: str) -> None:
    session, path = PlainSession(proxy), "/ls/local/lock"
    holder = session.open(path, events={"lockConflict": True})["handle"]
    session.call("Acquire", handle=holder)
    handles, waiters = [], []
    for _ in range(WAITERS):
        handles.append(session.open(path)["handle"])
        session.call("KeepAlive")
    try:
        for handle in handles:
            body = {"caller": session.caller, "handle": handle, "shared": True}
            waiters.append(http.client.HTTPConnection(proxy, timeout=30))
            waiters[-1].request("POST", "/synod.chubby.v1.Cell/Acquire", json.dumps(body))
        # The holder receives one notice for each waiter that has reached the master.
        conflicts, deadline = 0, time.monotonic() + 60
        while conflicts < WAITERS:
            assert time.monotonic() < deadline, f"only {conflicts} waiters have reached the master"
            notices = session.call("KeepAlive", acknowledged=conflicts, holdMillis=5000).get("notices")
            conflicts = int(notices[-1]["number"]) if notices else conflicts
        session.call("Release", handle=holder)
        for waiter in waiters:
            assert "sequencer" in json.load(waiter.getresponse()), "a waiter did not get the shared lock"
    finally:
        for waiter in waiters:
            waiter.close()

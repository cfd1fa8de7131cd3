#!/usr/bin/env python3
"""A Chubby master and a proxy serve many lock waiters and large directory listings over JSON."""

import http.client
import json
import time

from harness import places
from harness.cells import Cell, PlainSession
from harness.report import Report, expect
from harness.servers import free_port
from harness.terminal import Terminal

#: More than the 100 streams that HTTP/2 libraries commonly assume.
WAITERS = 110
#: More than the master lists on its event loop.
CHILDREN = 140


def large_listing(address: str, path: str) -> None:
    session = PlainSession(address)
    directory = session.open(path, directory=True)["handle"]
    names = [f"{number:03}" for number in range(CHILDREN)]
    for name in names:
        session.call("Close", handle=session.open(f"{path}/{name}")["handle"])
        session.call("KeepAlive")
    listed = [child["name"] for child in session.call("ReadDir", handle=directory)["children"]]
    expect(listed == names, f"the listing has {len(listed)} of {CHILDREN} children, or another order")
    session.call("KeepAlive", end=True)


def many_waiters(address: str, path: str) -> None:
    session = PlainSession(address)
    holder = session.open(path, events={"lockConflict": True})["handle"]
    session.call("Acquire", handle=holder)
    handles, waiters = [], []
    for _ in range(WAITERS):
        handles.append(session.open(path)["handle"])
        session.call("KeepAlive")
    try:
        for handle in handles:
            body = {"caller": session.caller, "handle": handle, "shared": True}
            waiters.append(http.client.HTTPConnection(address, timeout=30))
            waiters[-1].request("POST", "/synod.chubby.v1.Cell/Acquire", json.dumps(body))
        # The holder receives one notice for each waiter that has reached the master.
        conflicts, deadline = 0, time.monotonic() + 60
        while conflicts < WAITERS:
            expect(time.monotonic() < deadline, f"only {conflicts} waiters have reached the master")
            notices = session.call("KeepAlive", acknowledged=conflicts, holdMillis=5000).get("notices")
            conflicts = int(notices[-1]["number"]) if notices else conflicts
        session.call("Release", handle=holder)
        for waiter in waiters:
            expect("sequencer" in json.load(waiter.getresponse()), "a waiter did not get the shared lock")
    finally:
        for waiter in waiters:
            waiter.close()


def main() -> int:
    report = Report("chubby-load")
    with Cell(1, "--chubby-lease=60s") as cell:
        cell.run("ls")
        master, proxy = cell.cell_endpoints, f"127.0.0.1:{free_port()}"
        report.check("the master lists a large directory", large_listing, master, "/ls/local/direct")
        with Terminal(None, places.synod(), "proxy", f"--endpoints={master}", f"--listen={proxy}") as running:
            running.wait("^Serving /ls/local")
            report.check("a proxy lists a large directory", large_listing, proxy, "/ls/local/proxied")
            report.check(f"a proxy releases a lock for which {WAITERS} calls wait", many_waiters, proxy, "/ls/local/lock")
    return report.close()


if __name__ == "__main__":
    raise SystemExit(main())

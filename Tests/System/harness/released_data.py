"""The Consul and Chubby data in the recorded directory of a release, and what clients see of it."""

from contextlib import contextmanager

from .cells import PlainSession, Refused, post
from .consul import Client
from .servers import until

TOKEN = "6f1c2a54-93d0-4b7e-8a11-5c0de7a9b302"
READER = "0b7d44e2-6a3f-4c19-9d58-e2f1a0c6b7d4"
FILES = {"/ls/local/plain": b"text", "/ls/local/folder/bytes": b"\0\1\2"}
PAGES = [
    "kv/?recurse", "catalog/node/Database-1", "catalog/node/Überwacher", "health/service/web", "health/node/Database-1",
    "session/list", "query", "config/service-defaults", "acl/tokens", "acl/policies", "acl/roles"]


def flags(consul, chubby):
    return [f"--listen-consul=127.0.0.1:{consul}", "--listen-consul-dns=", f"--listen-chubby={chubby}",
            "--consul-acl=deny", f"--consul-acl-token={TOKEN}"]


@contextmanager
def session(chubby):
    """A session, once the member is the cell's master. It is ended, so that a restarted master need not wait for it."""
    opened = []

    def opens():
        try:
            opened.append(PlainSession(chubby))
        except Refused:
            pass
        return opened

    until(60, opens, "the cell has no master")
    yield opened[0]
    post(chubby, "KeepAlive", {"caller": opened[0].caller, "number": 1, "end": True})


def fill(consul, chubby):
    client = Client(consul, TOKEN)
    for number in range(20):
        client.put(f"kv/app/{number}?flags={number}", f"value {number}")
    client.put("kv/gr%C3%BC%C3%9Fe", "text")
    client.ask("DELETE", "kv/app/7")
    for node, address in [("Database-1", "192.0.2.1"), ("Überwacher", "192.0.2.2")]:
        client.put("catalog/register", {
            "Node": node, "Address": address, "NodeMeta": {"rack": "a"},
            "Service": {"ID": "Web-1", "Service": "web", "Port": 80, "Tags": ["v1"], "Meta": {"env": "test"}},
            "Checks": [{"CheckID": "alive", "Name": "alive", "Status": "passing"},
                       {"CheckID": "serves", "Name": "serves", "Status": "warning", "ServiceID": "Web-1"}]})
    holder = client.put("session/create", {"Node": "Database-1", "Name": "holder", "NodeChecks": ["alive"]})["ID"]
    client.put(f"kv/lock?acquire={holder}", "held")
    client.put("config", {"Kind": "service-defaults", "Name": "web", "Protocol": "http"})
    client.ask("POST", "query", {"Name": "nearest", "Service": {"Service": "web"}})
    client.put("acl/policy", {"Name": "read", "Rules": 'key_prefix "app/" { policy = "read" }'})
    client.put("acl/role", {"Name": "readers", "Policies": [{"Name": "read"}]})
    client.put("acl/token", {"SecretID": READER, "Roles": [{"Name": "readers"}]})
    with session(chubby) as cell:
        cell.open("/ls/local/folder", directory=True)
        for path, contents in FILES.items():
            cell.open(path, contents=contents)


def change(consul, chubby):
    """Writes that are to stand in the WAL alone."""
    Client(consul, TOKEN).put("kv/app/3", "changed")
    with session(chubby) as cell:
        cell.call("SetContents", handle=cell.open("/ls/local/plain")["handle"], contents=b"changed")


def shown(consul, chubby):
    seen = {page: Client(consul, TOKEN).get(page.replace("Ü", "%C3%9C")) for page in PAGES}
    seen["with a token"] = [Client(consul, READER).ask("GET", f"kv/{key}")[0] for key in ("app/3", "lock")]
    with session(chubby) as cell:
        for path in FILES:
            handle = cell.call("Open", path=path, rights={"read": True})["handle"]
            seen[path] = cell.call("GetContentsAndStat", handle=handle)
    return seen

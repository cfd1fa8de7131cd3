"""Names that the server counts, and nodes that it deletes: sequential, ephemeral, container, with a time to live."""

from ..client import OPEN

PERSISTENT, EPHEMERAL, SEQUENTIAL, EPHEMERAL_SEQUENTIAL, CONTAINER, TTL, SEQUENTIAL_TTL = range(7)


def modes(s):
    a = s.client()
    a.create("/m")
    for name in ("create", "create2", "createContainer"):
        for flags in range(8):
            a.ask(name, f"/m/{name}-{flags}-", b"", OPEN, flags)
    for flags in range(8):
        a.createTTL(f"/m/ttl-{flags}-", b"", OPEN, flags, 100_000)
    for ttl in (0, -1, 1, (1 << 40) - 1, 1 << 40, 1 << 62):
        # The shortest can expire at any moment, so its parent must be one that is never read.
        a.createTTL("/m/create-0-/t1" if ttl == 1 else f"/m/t{ttl}", b"", OPEN, TTL, ttl)
    a.getChildren2("/m")
    a.getEphemerals("/")
    for path in ("/m/createContainer-4-", "/m/ttl-5-"):
        a.exists(path)
        a.create(path + "/child")
        a.create(path + "/child/ephemeral", b"", OPEN, EPHEMERAL)
        a.exists(path)
    a.closeSession()
    b = s.client("b")
    b.getChildren2("/m")
    b.closeSession()


def counting(s):
    a = s.client()
    a.create("/s")
    a.create("/s/a-", b"", OPEN, SEQUENTIAL)
    a.create("/s/b-", b"", OPEN, SEQUENTIAL)
    a.create("/s/plain")
    a.create("/s/a-", b"", OPEN, SEQUENTIAL)
    a.delete("/s/plain")
    a.create("/s/a-", b"", OPEN, EPHEMERAL_SEQUENTIAL)
    a.create("/s/plain")
    a.create("/s/plain")
    a.create("/s/", b"", OPEN, SEQUENTIAL)
    a.create("/s/", b"", OPEN, PERSISTENT)
    a.create("/s//", b"", OPEN, SEQUENTIAL)
    a.create("/s/a.", b"", OPEN, SEQUENTIAL)
    a.create("/s/.", b"", OPEN, SEQUENTIAL)
    a.create("/s/..", b"", OPEN, SEQUENTIAL)
    a.create("/none/a-", b"", OPEN, SEQUENTIAL)
    a.create2("/s/a-", b"", OPEN, SEQUENTIAL)
    a.exists("/s")
    a.getChildren("/s")
    a.create("/s/a-0000000012")
    a.create("/s/a-0000000013")
    a.create("/s/a-0000000015")
    a.create("/s/a-", b"", OPEN, SEQUENTIAL)
    a.create("/s/a-", b"", OPEN, SEQUENTIAL)
    a.create("/s/a-", b"", OPEN, SEQUENTIAL)
    a.exists("/s")
    a.closeSession()


SECTIONS = [modes, counting]

"""A client whose every step is written into a transcript, with the events that came before the reply."""

import struct

from .connection import Closed, Connection, Silent, frame
from .jute import Reader
from .operations import ERRORS, OPERATIONS, RESERVED, decode_response

ANYONE = ("world", "anyone")
OPEN = [(31, ANYONE)]
#: What the last arguments of a request are when the script does not say.
DEFAULTS = {
    **{name: (b"", OPEN, 0) for name in ("create", "create2")},
    "createContainer": (b"", OPEN, 4), "createTTL": (b"", OPEN, 5, 1 << 39), "delete": (-1,), "exists": (False,),
    "getData": (False,), "getChildren": (False,), "getChildren2": (False,), "setData": (b"", -1),
    "setACL": (OPEN, -1), "check": (-1,), "setWatches": ([], [], []), "setWatches2": ([], [], [], [], []),
    "addWatch": (0,),
}
WRITES = {
    "create", "create2", "createContainer", "createTTL", "delete", "deleteContainer", "setData", "setACL", "multi",
}
EVENT = -1
#: What one server's clients say at a handshake says nothing to another server.
UNSHOWN = ("session", "password", "last_zxid")


def complete(name, *values):
    """An operation with its defaults, as a multi takes it."""
    count = len(OPERATIONS[name][1].split())
    missing = count - len(values)
    return (name, *values, *(DEFAULTS[name][-missing:] if missing else ()))


#: Each server removes these when its own minute is over, whatever is asked meanwhile.
GONE_BY_TIME = ("<deleted '/container'>", "<deleted '/m/create-0-/t1'>")


class Client:
    """`client.getData("/a", True)` asks and records; every request of `operations` is a method."""

    def __init__(self, transcript, label, address, requests):
        self.transcript, self.label, self.address, self.requests = transcript, label, address, requests
        self.session, self.password, self.last_zxid, self.connection = 0, bytes(16), 0, None

    def connect(self, *operations, **options):
        """Opens a session, or goes on with that of `session` and `password`, and records what the answer says.
        The operations are sent at once behind the handshake."""
        if self.connection:
            self.connection.close()
        self.connection = Connection(self.address)
        self.requests.append("connect")
        waiting, data = self._requests(operations)
        shown = {name: "…" if name in UNSHOWN else value for name, value in options.items()}
        try:
            answer = self.connection.handshake(then=data, **options)
        except (Closed, Silent) as end:
            outcome = type(end).__name__.lower()
        else:
            self.session, self.password = answer["session"], answer["password"]
            if self.session:
                self.transcript.sessions.setdefault(self.session, f"session-{self.label}")
            kind = "none" if not self.session else "the same" if self.session == options.get("session") else "new"
            password = "of zeros" if not any(self.password) else f"of {len(self.password)} bytes"
            outcome = f"{ {**answer, 'session': kind, 'password': password} }"
            if answer["timeout"] <= 0:
                outcome += " " + " ".join(self._until(None))
        self.transcript.record(f"connect:{self.label}", f"{self.label} connect {shown}", outcome)
        if operations:
            self._gather("connected", operations, waiting)
        return self

    def reconnect(self, *operations, **options):
        """Goes on with this session on a new connection."""
        return self.connect(*operations, session=self.session, password=self.password, **options)

    def __getattr__(self, name):
        if name not in OPERATIONS:
            raise AttributeError(name)
        return lambda *values, **options: self.ask(name, *values, **options)

    def ask(self, name, *values, xid=None, unordered=False):
        """Records the reply. `unordered`: neither the order of the events before it nor that of its parts is anybody's
        promise."""
        values = complete(name, *values)[1:]
        xid, data = self.connection.request(name, values, xid)
        self.requests.append(name)
        self.connection.write(data)
        outcome = self._until(xid, name)
        if unordered:
            outcome = sorted(outcome[:-1]) + [" ".join(sorted(outcome[-1].split()))]
        subject = f"{name}:{values[0]}" if values and isinstance(values[0], str) else name
        self.transcript.record(subject, self._request(name, *values), " ".join(outcome))

    def pipeline(self, *operations):
        """Sends all at once and records everything in the order in which it arrives."""
        waiting, data = self._requests(operations)
        self.connection.write(data)
        self._gather("pipeline", operations, waiting)

    def _requests(self, operations):
        """({xid: name}, bytes) of several requests."""
        waiting, data = {}, b""
        for operation in operations:
            name, *values = complete(*operation)
            xid, request = self.connection.request(name, values)
            waiting[xid], data = name, data + request
        self.requests += waiting.values()
        return waiting, data

    def _gather(self, subject, operations, waiting):
        outcome = []
        while waiting:
            text, reply = self._next()
            if reply is not None and reply.xid in waiting:
                name = waiting.pop(reply.xid)
                text = f"{name}: {self._reply(reply, name)};"
            outcome.append(text)
            if reply is None:
                break
        shown = "; ".join(self._request(*complete(*operation)) for operation in operations)
        self.transcript.record(subject, shown, " ".join(outcome))

    def raw(self, subject, body, framed=True):
        """Sends bytes as they are, and a ping once they are answered or ignored: whatever comes until the ping's
        reply or the end is recorded. A ping at once would race with a server that closes, as it does behind an
        answer of UNIMPLEMENTED."""
        ping = frame(struct.pack(">ii", RESERVED["ping"], OPERATIONS["ping"][0]))
        self.requests.append("raw")
        self.connection.write(frame(body) if framed else body)
        outcome = []
        for patience in (0.3, 2.0):
            answer, reply = self._next(patience)
            outcome += [answer] if answer != "silent" else []
            if reply is None or ERRORS.get(reply.error) != "UNIMPLEMENTED":
                break
        if self.connection.is_open:
            self.connection.write(ping)
            outcome += self._until(RESERVED["ping"], "ping")
        self.transcript.record(subject, f"{self.label} {subject}", " ".join(outcome))
        self.renew()

    def renew(self):
        """A new session, which is not recorded, where the server has closed the connection."""
        if not self.connection.is_open:
            self.connection = Connection(self.address)
            answer = self.connection.handshake()
            self.session, self.password = answer["session"], answer["password"]

    def leave(self):
        """Closes the connection and leaves the session as it is."""
        self.connection.close()

    # What arrives

    def _request(self, name, *values):
        shown = " ".join(self.transcript.value(value) for value in values)
        return f"{self.label} {name} {shown}".rstrip()

    def _next(self, patience=None):
        """(text, reply) of the next frame; the reply is None at the end."""
        try:
            reply = self.connection.receive(patience)
        except (Closed, Silent) as end:
            return type(end).__name__.lower(), None
        if reply.xid == EVENT:
            reader = Reader(reply.body)
            text = self.transcript.event(reader.decode("event"))
            return text + (f" and {reader.left} bytes more" if reader.left else ""), reply
        return f"reply {reply.xid}: {ERRORS.get(reply.error, reply.error)} and {len(reply.body)} bytes", reply

    def _until(self, xid, name=None):
        """What arrives up to the reply to `xid`, or up to the end."""
        outcome = []
        while True:
            text, reply = self._next()
            if reply is not None and reply.xid == xid:
                return outcome + [self._reply(reply, name)]
            if text not in GONE_BY_TIME:
                outcome.append(text)
            if reply is None:
                return outcome

    def _reply(self, reply, name):
        transcript, note = self.transcript, ""
        if reply.error:
            # No client reads a body behind an error.
            return ERRORS.get(reply.error, str(reply.error)) + (f" zxid={reply.zxid}" if reply.zxid < 1 else "")
        fields, left = decode_response(name, reply.body)
        if name in WRITES and (name != "multi" or _has_written(fields["results"])):
            note = transcript.made(reply.zxid)
        if reply.zxid < 1:
            note += f" zxid={reply.zxid}"
        elif reply.zxid < self.last_zxid:
            note += " (an earlier zxid than before)"
        self.last_zxid = max(self.last_zxid, reply.zxid)
        if left:
            note += f" and {left} bytes more"
        return f"ok {transcript.fields(fields)}".rstrip() + note


def _has_written(results):
    """Whether a multi was done and changed something; if not it may do without a zxid."""
    return any(result.get("op", "check") != "check" for result in results)

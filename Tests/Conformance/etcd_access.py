#!/usr/bin/env python3
"""Asks two servers of the etcd v3 API the same things as many users, and prints where they let others in.

    etcd_access.py REFERENCE SUBJECT          each host:port; both are empty, and are left with users

Each cell is a user, an operation and a door: gRPC or JSON over HTTP. The reference is etcd 3.5.1. Where later versions of etcd
have closed a gap the subject is to refuse, and `MENDED` says so. Exits with 1 when anything else differs, or when anybody who has
not said who they are gets more than a refusal. Needs grpcio and grpcio-tools.
"""

import http.client
import json
import queue
import sys
import time

import grpc
from google.protobuf import json_format

from etcd_differential import METHODS, Server, authpb, b64, delete, electionpb, get, lockpb, pb, permission, put, txn

READ, WRITE, BOTH = 0, 1, 2
PASSWORD = "secret"
#: name: permissions, each (kind, key, range_end)
USERS = {
    "reader": [(READ, b"a/", b"a0")],
    "writer": [(WRITE, b"a/", b"a0")],
    "both": [(BOTH, b"a/", b"a0")],
    "one": [(BOTH, b"a/1", b"")],
    "pieces": [(BOTH, b"a/", b"a/5"), (BOTH, b"a/5", b"a0"), (READ, b"q/", b"q0")],
    "beyond": [(BOTH, b"a/", b"\0")],
    "queues": [(BOTH, b"q/", b"q0")],
    "nobody": [],
}
LEASE, FREE_LEASE = 4242, 4243

#: Not those that versions have under different paths.
PATHS = {
    "Range": "kv/range", "Put": "kv/put", "DeleteRange": "kv/deleterange", "Txn": "kv/txn", "Compact": "kv/compaction",
    "LeaseGrant": "lease/grant", "LeaseRevoke": "lease/revoke", "LeaseTimeToLive": "lease/timetolive",
    "LeaseLeases": "lease/leases", "MemberList": "cluster/member/list", "MemberRemove": "cluster/member/remove",
    "MemberUpdate": "cluster/member/update", "Status": "maintenance/status",
    "Alarm": "maintenance/alarm", "Defragment": "maintenance/defragment",
    "MoveLeader": "maintenance/transfer-leadership", "AuthStatus": "auth/status",
    "AuthEnable": "auth/enable", "UserAdd": "auth/user/add", "UserGet": "auth/user/get", "UserList": "auth/user/list",
    "UserDelete": "auth/user/delete", "UserChangePassword": "auth/user/changepw", "UserGrantRole": "auth/user/grant",
    "UserRevokeRole": "auth/user/revoke", "RoleAdd": "auth/role/add", "RoleGet": "auth/role/get",
    "RoleList": "auth/role/list", "RoleDelete": "auth/role/delete", "RoleGrantPermission": "auth/role/grant",
    "RoleRevokePermission": "auth/role/revoke", "Lock": "lock/lock", "Unlock": "lock/unlock",
    "Campaign": "election/campaign", "Leader": "election/leader", "Resign": "election/resign",
}


def when(key, **more):
    return pb.Compare(key=key, target=pb.Compare.VERSION, result=pb.Compare.GREATER, version=0, **more)


#: (name, method, request). What would change anything for those who come later fails for another reason once it is allowed.
OPERATIONS = [
    ("one key", "Range", get(b"a/1")),
    ("another key", "Range", get(b"b")),
    ("a prefix", "Range", get(b"a/", range_end=b"a0")),
    ("a part of it", "Range", get(b"a/4", range_end=b"a/6")),
    ("more than it", "Range", get(b"a/", range_end=b"b")),
    ("everything behind", "Range", get(b"a/1", range_end=b"\0")),
    ("everything", "Range", get(b"\0", range_end=b"\0", count_only=True)),
    ("serializable", "Range", get(b"a/1", serializable=True)),
    ("one key", "Put", put(b"a/1")),
    ("another key", "Put", put(b"b")),
    ("with the previous", "Put", put(b"a/1", prev_kv=True)),
    ("with a free lease", "Put", put(b"a/1", lease=FREE_LEASE)),
    ("with a lease of others", "Put", put(b"a/1", lease=LEASE)),
    ("none", "DeleteRange", delete(b"a/none")),
    ("another", "DeleteRange", delete(b"none")),
    ("a range", "DeleteRange", delete(b"a/7", range_end=b"a/8")),
    ("with the previous", "DeleteRange", delete(b"a/7", range_end=b"a/8", prev_kv=True)),
    ("beyond", "DeleteRange", delete(b"a/7", range_end=b"a1")),
    ("nothing", "Txn", txn()),
    ("compare", "Txn", txn([when(b"a/1")])),
    ("compare another", "Txn", txn([when(b"b")])),
    ("compare a range", "Txn", txn([when(b"a/1", range_end=b"a/2")])),
    ("read", "Txn", txn([], [get(b"a/1")])),
    ("read another", "Txn", txn([], [get(b"b")])),
    ("read in the branch not taken", "Txn", txn([], [], [get(b"b")])),
    ("write", "Txn", txn([], [put(b"a/1")])),
    ("write another", "Txn", txn([], [put(b"b")])),
    ("write with the previous", "Txn", txn([], [put(b"a/1", prev_kv=True)])),
    ("write with a lease of others", "Txn", txn([], [put(b"a/1", lease=LEASE)])),
    ("delete with the previous", "Txn", txn([], [delete(b"a/7", prev_kv=True)])),
    ("nested read of another", "Txn", txn([], [txn([], [get(b"b")])])),
    ("nested write of another", "Txn", txn([], [txn([], [put(b"b")])])),
    ("nested twice", "Txn", txn([], [txn([], [txn([], [], [delete(b"none")])])])),
    ("nested compare of another", "Txn", txn([], [txn([when(b"b")])])),
    ("the future", "Compact", pb.CompactionRequest(revision=1 << 40)),
    ("", "LeaseGrant", pb.LeaseGrantRequest(TTL=60)),
    ("none", "LeaseRevoke", pb.LeaseRevokeRequest(ID=99)),
    ("of others", "LeaseRevoke", pb.LeaseRevokeRequest(ID=LEASE)),
    ("", "LeaseTimeToLive", pb.LeaseTimeToLiveRequest(ID=LEASE)),
    ("with keys", "LeaseTimeToLive", pb.LeaseTimeToLiveRequest(ID=LEASE, keys=True)),
    ("", "LeaseLeases", None),
    ("", "MemberList", None),
    ("stranger", "MemberRemove", pb.MemberRemoveRequest(ID=1)),
    ("stranger", "MemberUpdate", pb.MemberUpdateRequest(ID=1, peerURLs=["http://10.1.1.1:2380"])),
    ("", "Status", None),
    ("look", "Alarm", None),
    ("lower", "Alarm", pb.AlarmRequest(action=2, memberID=1, alarm=1)),
    ("", "Defragment", None),
    ("", "Hash", None),
    ("", "HashKV", None),
    ("to a stranger", "MoveLeader", pb.MoveLeaderRequest(targetID=1)),
    ("", "AuthStatus", None),
    ("", "AuthEnable", None),
    ("there already", "UserAdd", pb.AuthUserAddRequest(name="reader", password="x")),
    ("reader", "UserGet", pb.AuthUserGetRequest(name="reader")),
    ("", "UserList", None),
    ("none", "UserDelete", pb.AuthUserDeleteRequest(name="none")),
    ("none", "UserChangePassword", pb.AuthUserChangePasswordRequest(name="none", password="x")),
    ("none", "UserGrantRole", pb.AuthUserGrantRoleRequest(user="none", role="reader")),
    ("none", "UserRevokeRole", pb.AuthUserRevokeRoleRequest(name="none", role="reader")),
    ("there already", "RoleAdd", pb.AuthRoleAddRequest(name="reader")),
    ("reader", "RoleGet", pb.AuthRoleGetRequest(role="reader")),
    ("", "RoleList", None),
    ("none", "RoleDelete", pb.AuthRoleDeleteRequest(role="none")),
    ("none", "RoleGrantPermission", pb.AuthRoleGrantPermissionRequest(name="none", perm=permission(READ, b"a"))),
    ("none", "RoleRevokePermission", pb.AuthRoleRevokePermissionRequest(role="none", key=b"a")),
    ("", "Lock", lockpb.LockRequest(name=b"q/lock", lease=FREE_LEASE)),
    ("nothing", "Unlock", lockpb.UnlockRequest(key=b"q/none")),
    ("", "Campaign", electionpb.CampaignRequest(name=b"q/vote", lease=FREE_LEASE)),
    ("nobody", "Leader", electionpb.LeaderRequest(name=b"q/none")),
    ("", "Resign", electionpb.ResignRequest(leader=electionpb.LeaderKey(name=b"q", key=b"q/none", rev=1, lease=FREE_LEASE))),
]

#: What etcd 3.5.1 lets pass and its later versions refuse, by method and name: CVE-2026-33343 (nested transactions),
#: CVE-2026-33413 (calls that asked nobody who they are), GHSA-xg4h-6gfc-h4m8 (one key opened a watch on all behind it).
MENDED = {
    ("Txn", "write with the previous"), ("Txn", "write with a lease of others"), ("Txn", "nested read of another"),
    ("Txn", "nested write of another"), ("Txn", "nested twice"), ("Txn", "nested compare of another"),
    ("Compact", "the future"), ("LeaseGrant", ""), ("LeaseRevoke", "none"), ("LeaseTimeToLive", ""),
    ("LeaseTimeToLive", "with keys"), ("LeaseLeases", ""), ("MemberList", ""), ("Status", ""), ("Alarm", "look"),
    ("Alarm", "lower"), ("Watch", "behind one"), ("LeaseKeepAlive", "of others"), ("MoveLeader", "to a stranger"),
    # An empty transaction tells the revision to anybody.
    ("Txn", "nothing"),
}
OPEN = object()


def says_the_same(reference, subject):
    """3.5.1 tells some refusals in the words of its inner parts, which later versions have translated."""
    if reference is OPEN or subject is OPEN:
        return reference is subject
    return reference == subject or (
        reference[0] in ("UNKNOWN", 500) and reference[1].startswith("auth: ")
        and reference[1].removeprefix("auth: ") == subject[1].removeprefix("etcdserver: "))


class Door:
    """One server, and how its users are known."""

    def __init__(self, address):
        self.server = Server(address)
        self.tokens = {}

    def prepare(self):
        call = self.server.call
        call("LeaseGrant", pb.LeaseGrantRequest(TTL=100_000, ID=LEASE))
        call("LeaseGrant", pb.LeaseGrantRequest(TTL=100_000, ID=FREE_LEASE))
        for key in (b"a/1", b"a/5", b"b"):
            call("Put", put(key))
        call("Put", put(b"secret", lease=LEASE))
        for name, permissions in {"root": [], **USERS}.items():
            call("UserAdd", pb.AuthUserAddRequest(name=name, password=PASSWORD))
            call("RoleAdd", pb.AuthRoleAddRequest(name=name))
            call("UserGrantRole", pb.AuthUserGrantRoleRequest(user=name, role=name))
            for item in permissions:
                call("RoleGrantPermission", pb.AuthRoleGrantPermissionRequest(name=name, perm=permission(*item)))
        call("AuthEnable")
        for name in ["root", *USERS]:
            self.tokens[name] = call("Authenticate", pb.AuthenticateRequest(name=name, password=PASSWORD)).token
        known = self.tokens["root"]
        self.tokens["forged"] = ("y" if known[0] == "x" else "x") + known[1:]

    def metadata(self, user):
        return (("token", self.tokens[user]),) if user in self.tokens else ()

    def grpc(self, user, method, request):
        """`OPEN`, or why not."""
        try:
            self.server.call(method, request, self.metadata(user))
            return OPEN
        except grpc.RpcError as error:
            return error.code().name, error.details()

    def web(self, user, method, request):
        body = json_format.MessageToJson(request, preserving_proto_field_name=True) if request is not None else "{}"
        headers = {"Authorization": self.tokens[user]} if user in self.tokens else {}
        self.server.http.request("POST", f"/v3/{PATHS[method]}", body=body, headers=headers)
        response = self.server.http.getresponse()
        answer = json.loads(response.read())
        return OPEN if response.status == 200 else (response.status, answer["message"])

    def watch(self, user, key, end=b""):
        requests = queue.Queue()
        requests.put(pb.WatchRequest(create_request=pb.WatchCreateRequest(key=key, range_end=end)))
        stream = self.server.channel.stream_stream(
            "/etcdserverpb.Watch/Watch", request_serializer=pb.WatchRequest.SerializeToString,
            response_deserializer=pb.WatchResponse.FromString)(iter(requests.get, None), metadata=self.metadata(user))
        response = next(stream)
        stream.cancel()
        # 3.5.1 gives every refusal the same reason.
        return "refused" if response.canceled else OPEN

    def keep_alive(self, user, lease):
        requests = iter([pb.LeaseKeepAliveRequest(ID=lease)])
        stream = self.server.channel.stream_stream(
            "/etcdserverpb.Lease/LeaseKeepAlive", request_serializer=pb.LeaseKeepAliveRequest.SerializeToString,
            response_deserializer=pb.LeaseKeepAliveResponse.FromString)(requests, metadata=self.metadata(user))
        try:
            next(stream)
            return OPEN
        except grpc.RpcError as error:
            return error.code().name, error.details()

    def snapshot(self, user):
        stream = self.server.channel.unary_stream(
            "/etcdserverpb.Maintenance/Snapshot", request_serializer=None,
            response_deserializer=pb.SnapshotResponse.FromString)(b"", metadata=self.metadata(user))
        try:
            next(stream)
            stream.cancel()
            return OPEN
        except grpc.RpcError as error:
            return error.code().name, error.details()

    def mend(self, method, name):
        """What somebody who was let in has taken away."""
        if (method, name) == ("LeaseRevoke", "of others"):
            root = self.metadata("root")
            self.server.call("LeaseGrant", pb.LeaseGrantRequest(TTL=100_000, ID=LEASE), root)
            self.server.call("Put", put(b"secret", lease=LEASE), root)
        elif method == "Put" and name.startswith("with a"):
            self.server.call("Put", put(b"a/1"), self.metadata("root"))
        elif method == "Txn" and "lease" in name:
            self.server.call("Put", put(b"a/1"), self.metadata("root"))


def cells():
    """(user, method, name, what a door is asked)"""
    for user in ["root", *USERS, "forged", "unnamed"]:
        for name, method, request in OPERATIONS:
            yield user, method, name, "gRPC", lambda door: door.grpc(user, method, request)
            if method in PATHS:
                yield user, method, name, "JSON", lambda door: door.web(user, method, request)
        for name, key, end in [("one key", b"a/1", b""), ("a prefix", b"a/", b"a0"), ("more", b"a/", b"b"),
                               ("behind one", b"a/1", b"\0"), ("everything", b"\0", b"\0")]:
            yield user, "Watch", name, "gRPC", lambda door: door.watch(user, key, end)
        yield user, "LeaseKeepAlive", "of others", "gRPC", lambda door: door.keep_alive(user, LEASE)
        yield user, "Snapshot", "", "gRPC", lambda door: door.snapshot(user)


def main():
    reference, subject = doors = [Door(address) for address in sys.argv[1:3]]
    for door in doors:
        grpc.channel_ready_future(door.server.channel).result(timeout=20)
        door.prepare()
    count = differences = mended = 0
    refused = {"unnamed": 0, "forged": 0}
    for user, method, name, way, ask in cells():
        outcomes = []
        for door in doors:
            try:
                outcomes.append(ask(door))
            except TimeoutError:
                sys.exit(f"{user}: {method} {name} ({way}): no answer from the {'reference' if door is reference else 'subject'}")
            if outcomes[-1] is OPEN:
                door.mend(method, name)
            if method in ("MemberRemove", "MemberUpdate"):
                # etcd answers a change of members before Raft counts it as applied, and drops another that comes in between.
                door.server.call("Put", put(b"b"), door.metadata("root"))
        count += 1
        cell = f"{user}: {method} {name} ({way})"
        if method == "AuthStatus" and user != "forged":
            # Since etcd 3.7 it needs no token and no permission. An invalid token is still refused.
            if outcomes[1] is not OPEN:
                print(f"{cell}: {outcomes[1]}, although everybody may ask")
                differences += 1
            continue
        if user in refused:
            if outcomes[1] is OPEN:
                print(f"{cell}: nobody is known, and is let in")
                differences += 1
            refused[user] += 1
        if says_the_same(*outcomes):
            continue
        if (method, name) in MENDED and outcomes[1] is not OPEN:
            mended += 1
            continue
        differences += 1
        print(f"{cell}: {['let in' if o is OPEN else o for o in outcomes]}")
    print(f"{count} cells, {mended} of them closed by later versions, {differences} differ")
    return 1 if differences else 0


if __name__ == "__main__":
    sys.exit(main())

"""python3 replicated_map.py BESIDE ADDRESS SEED…      BESIDE: where `synod group` serves"""
import sys
import time
from threading import Thread

import grpc
from group_pb2 import GiveStateRequest, JoinRequest, MulticastRequest
from group_pb2_grpc import GroupStub

group = GroupStub(grpc.insecure_channel(sys.argv[1]))
events = group.Join(JoinRequest(group="map", address=sys.argv[2], seeds=sys.argv[3:], has_state=True), wait_for_ready=True)
me = next(events).joined.membership
table: dict[str, str] = {}  # An entry is `KEY TIME VALUE`. The later entry for a key stays, so an entry may come twice.

def send(*entries: str) -> None:
    for entry in entries:
        group.Multicast(MulticastRequest(membership=me, payload=entry.encode()))

def read() -> None:
    for words in (line.strip().split(" ", 1) for line in sys.stdin):
        if len(words) == 2:
            send(f"{words[0]} {time.time_ns() // 10**6} {words[1]}")
        else:
            print("map: " + ", ".join(sorted(table.values())), flush=True)
    events.cancel()

Thread(target=read, daemon=True).start()
for event in events:
    match event.WhichOneof("event"):
        case "delivered":
            entry = event.delivered.payload.decode()
            table[entry.split()[0]] = max(table.get(entry.split()[0], ""), entry)
        case "state_wanted":
            state = "\n".join(table.values()).encode()
            group.GiveState(GiveStateRequest(membership=me, question=event.state_wanted.question, state=state))
        case "state":
            table = {entry.split()[0]: entry for entry in event.state.decode().split("\n") if entry}
        case "yielded":
            Thread(target=send, args=list(table.values()), daemon=True).start()

"""A small shop on the simple ZeroMQ interface, with pyzmq and JSON. See demos/README.md."""

import contextlib
import itertools
import os
import sys
import time
import uuid
from typing import Any

import zmq

NODES = os.environ.get("NODES", "tcp://127.0.0.1:9335").split(",")
MARKER = f"once/shop/{uuid.uuid4()}"
numbers = itertools.count(1)
sockets: dict[str, Any] = {}


class Refused(Exception):
    def __init__(self, reply: Any) -> None:
        self.status, self.error = reply["status"], reply["body"]["error"]


def connect(node: str) -> Any:
    """With these options, a socket can send exactly while it is connected."""
    socket = zmq.Context.instance().socket(zmq.REQ)
    socket.immediate = socket.req_relaxed = 1
    socket.linger = socket.sndtimeo = socket.rcvtimeo = 0
    socket.connect(node)
    return socket


def ask(request: Any, seconds: float) -> Any:
    """Asks the first node that is connected. Returns None if it has failed."""
    sockets.update({node: connect(node) for node in NODES if node not in sockets})
    connected = zmq.select([], list(sockets.values()), [], 7)[1]
    node = max(NODES, key=lambda node: sockets[node] in connected)
    socket, end, reply = sockets.pop(node), time.monotonic() + seconds, None
    with contextlib.suppress(zmq.Again):
        socket.send_json(request)
        while not socket.poll(50) and socket.poll(0, zmq.POLLOUT) and time.monotonic() < end:
            pass
        reply = socket.recv_json()
    if reply and reply["status"] not in (503, 504):
        sockets[node] = socket
        return reply
    print(f"{node}: {reply or 'no reply'}", file=sys.stderr)
    socket.close()
    NODES.append(NODES.pop(NODES.index(node)))
    return None


def call(method: str, path: str, body: Any = None, **options: Any) -> Any:
    """Returns the body of the reply. The request takes effect at most once."""
    request = {"method": method, "path": path, "body": body, "options": options}
    request.update(once=f"{MARKER}-{os.getpid()}", sequence=next(numbers))
    wait_ms = (body if isinstance(body, dict) else options).get("wait_ms", 0)
    for attempt in range(10):
        reply = ask(request, 7 + wait_ms / 1000)
        if reply and reply["status"] < 300:
            return reply["body"]
        if reply and (attempt == 0 or "Dongting-Sealed" in reply["headers"]):
            raise Refused(reply)
        time.sleep(attempt / 4)
    raise TimeoutError(f"no node has served {method} {path}; its outcome is unknown: {reply}")


def transact(operations: list[Any], conditions: Any = ()) -> None:
    call("POST", "transaction", {"if": conditions, "then": operations})


def watch(cursor: dict[str, str]) -> dict[str, str]:
    """Prints the changes after the cursor, or the state if it is empty. Returns a new cursor."""
    try:
        page = call("GET", "watch/shop/totals/", initial=True, wait_ms=2000, **cursor)
    except Refused as refusal:
        if refusal.status != 410:
            raise
        print("missed some changes; the current state follows")
        return watch({})
    for item in page["items"]:
        if item.get("removed"):
            print(f"{item['path']} is removed")
        elif item["kind"] == "value":
            print(f"{item['path']} = {item['value']['text']}", flush=True)
    return {"after": page["next"], "cluster": page["cluster"]}


def order(number: int) -> None:
    publish = {"do": "publish", "path": "shop/orders", "messages": [{"value": f"order-{number}"}]}
    transact([publish, {"do": "increment", "path": "shop/totals/ordered"}])


def bill() -> bool:
    """Reads and writes a key under a lock. Returns False if the lock was busy or was lost."""
    try:
        held = call(
            "POST", "locks/shop/till", {"do": "acquire", "lease_ms": 15000, "wait_ms": 2000}
        )
    except Refused as refusal:
        if refusal.error != "LOCK_BY_OTHER":
            raise
        return False
    try:
        billed = int(call("GET", "keys/shop/totals/billed"))
        put = {"do": "put", "path": "shop/totals/billed", "value": str(billed + 1)}
        transact([put], [{"path": "shop/till", "lock": held["token"]}])
        return True
    except Refused as refusal:
        if refusal.status != 412:
            raise
        return False
    finally:
        release(held)


def release(held: Any) -> None:
    request = {"do": "release", "token": held["token"], "session": held["session"]}
    try:
        call("POST", "locks/shop/till", request)
    except Refused as refusal:
        if refusal.error != "FENCED":  # FENCED: the lease has ended.
            raise


def ship() -> bool:
    """Finishes a job together with its results. Returns False if there was none, or it was lost."""
    queue = "shop/orders/shipping"
    taken = call("POST", f"jobs/{queue}", {"do": "take", "lease_ms": 15000, "wait_ms": 2000})
    if not taken["items"]:
        return False
    job = taken["items"][0]
    ack = {"do": "ack", "path": queue, "token": taken["token"], "offset": job["offset"]}
    put = {"do": "put", "path": f"shop/parcels/{job['offset']}", "value": job["value"]}
    try:
        transact([ack, put, {"do": "increment", "path": "shop/totals/shipped"}])
        return True
    except Refused as refusal:
        if refusal.error != "NOT_HELD":  # NOT_HELD: the lease has ended, so the job comes again.
            raise
        return False


def main(orders: int) -> None:
    call("PUT", "keys/shop/sign", "Café Python")
    print("the sign says", call("GET", "keys/shop/sign"))
    call("PUT", "topics/shop/orders")
    transact(
        [{"do": "increment", "path": "shop/totals/billed", "by": 0}]
    )  # Creates it if necessary.
    cursor = watch({})
    for number in range(1, orders + 1):
        order(number)
        while not bill():
            print("waiting for the lock")
        while not ship():
            print("waiting for a job")
        cursor = watch(cursor)


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else 3)

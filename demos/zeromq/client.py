"""A small shop on the simple ZeroMQ interface, with pyzmq and JSON. See README.md."""

import os
import sys
import time
import uuid
from typing import Any, Optional

import zmq

NODES = os.environ.get("NODES", "tcp://127.0.0.1:9335").split(",")
socket: Any = None


class Refused(Exception):
    def __init__(self, reply: Any) -> None:
        self.status, self.error = reply["status"], reply["body"]["error"]


def call(method: str, path: str, body: Any = None, **options: Any) -> Any:
    """Returns the body of the reply. The request may take effect more than once."""
    global socket
    wait_ms = (body if isinstance(body, dict) else options).get("wait_ms", 0)
    for _ in range(10):
        if socket is None:
            socket = zmq.Context.instance().socket(zmq.REQ)
            socket.linger = 0
            socket.connect(NODES[0])
        socket.send_json({"method": method, "path": path, "body": body, "options": options})
        reply = socket.recv_json() if socket.poll(wait_ms + 7000) else None
        if reply and reply["status"] < 300:
            return reply["body"]
        if reply and reply["status"] not in (503, 504):
            raise Refused(reply)
        print(f"{NODES[0]}: {reply or 'no reply'}", file=sys.stderr)
        socket.close()
        socket = None
        NODES.append(NODES.pop(0))
        time.sleep(1)
    raise TimeoutError(f"no node has served {method} {path}; its outcome is unknown")


def once(operations: list[Any], conditions: Any = ()) -> None:
    """A transaction that happens once, however often call() sends it."""
    marker = f"shop/once/{uuid.uuid4()}"
    call("POST", "transaction", {"once": marker, "if": conditions, "then": operations})


def watch(cursor: Optional[str]) -> Any:
    """Prints the changes after the cursor, or the state if there is none. Returns a new cursor."""
    try:
        page = call("GET", "watch/shop/totals/", initial=True, after=cursor, wait_ms=2000)
    except Refused as refusal:
        if refusal.status != 410:
            raise
        print("missed some changes; the current state follows")
        return watch(None)
    for item in page["items"]:
        if item.get("removed"):
            print(f"{item['path']} is removed")
        elif item["kind"] == "value":
            print(f"{item['path']} = {item['value']['text']}", flush=True)
    return page["next"]


def order(number: int) -> None:
    publish = {"do": "publish", "path": "shop/orders", "messages": [{"value": f"order-{number}"}]}
    once([publish, {"do": "increment", "path": "shop/totals/ordered"}])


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
        once([put], [{"path": "shop/till", "lock": held["token"]}])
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
        if refusal.error != "FENCED":  # FENCED: it is already released, or its lease has ended.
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
        once([ack, put, {"do": "increment", "path": "shop/totals/shipped"}])
        return True
    except Refused as refusal:
        if refusal.error != "NOT_HELD":  # NOT_HELD: the lease has ended, so the job comes again.
            raise
        return False


def main(orders: int) -> None:
    call("PUT", "keys/shop/sign", "Café Python")
    print("the sign says", call("GET", "keys/shop/sign"))
    call("PUT", "topics/shop/orders")
    once([{"do": "increment", "path": "shop/totals/billed", "by": 0}])  # Creates it if necessary.
    cursor = watch(None)
    for number in range(1, orders + 1):
        order(number)
        while not bill():
            print("waiting for the lock")
        while not ship():
            print("waiting for a job")
        cursor = watch(cursor)


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else 3)

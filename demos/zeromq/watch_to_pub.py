"""Passes a watch on to a PUB socket. Each message has two frames: a path, and its item as JSON."""

import json
import sys

import zmq
from client import Refused, call


def main(path: str, address: str) -> None:
    publisher = zmq.Context.instance().socket(zmq.PUB)
    publisher.bind(address)
    cursor: dict[str, str] = {}
    while True:
        try:
            page = call("GET", f"watch/{path}", initial=True, wait_ms=2000, **cursor)
        except Refused as refusal:
            if refusal.status != 410:
                raise
            cursor = {}
            continue
        if not cursor:  # Subscribers must discard what they know. The whole state follows.
            publisher.send_multipart([b"/reset", b"{}"])
        for item in page["items"]:
            publisher.send_multipart([item["path"].encode(), json.dumps(item).encode()])
        cursor = {"after": page["next"], "cluster": page["cluster"]}


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit("usage: watch_to_pub.py PATH ADDRESS, such as shop/totals/ tcp://127.0.0.1:5556")
    main(sys.argv[1], sys.argv[2])

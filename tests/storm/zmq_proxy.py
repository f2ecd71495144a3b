"""A proxy in front of the nodes that are its arguments. It prints its own address.

Like a plain zmq_proxy, it keeps the requests for a node that is down. It also sends copies of some
writes, at once or much later, and drops their replies.
"""

import collections
import random
import sys

import zmq


def main(seed: str, *nodes: str) -> None:
    chance, context = random.Random(seed), zmq.Context()
    front, back = context.socket(zmq.ROUTER), context.socket(zmq.DEALER)
    for node in nodes:
        back.connect(node)
    print(f"tcp://127.0.0.1:{front.bind_to_random_port('tcp://127.0.0.1')}", flush=True)
    writes: collections.deque[bytes] = collections.deque(maxlen=20)
    while True:
        if back in zmq.select([front, back], [], [])[0]:
            front.send_multipart(back.recv_multipart())
            continue
        frames = front.recv_multipart()
        # A copy of a take could still hold a job when the storm ends.
        if b'"GET"' not in frames[-1] and b'"take"' not in frames[-1]:
            writes.append(frames[-1])
            if copy := chance.choice([None, writes[-1], chance.choice(writes)]):
                back.send_multipart([b"nobody", b"", copy])
        back.send_multipart(frames)


if __name__ == "__main__":
    main(*sys.argv[1:])

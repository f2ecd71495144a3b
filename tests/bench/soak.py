#!/usr/bin/python3
"""Run a steady mixed load on three nodes, and check that memory, descriptors and files level off.

usage: soak.py BUILD [--minutes 10]

The amount of data stays the same throughout. The first half of the run warms the nodes up. The run fails
if a figure's median in the last quarter exceeds that of the third by more than 5 %, plus its noise.
"""

from __future__ import annotations

import argparse
import collections
import concurrent.futures
import contextlib
import os
import random
import re
import statistics
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e"))

import lib  # noqa: E402
from helpers.http_api import Api, Lock  # noqa: E402
from helpers.zmq_api import PORT, Simple, endpoint  # noqa: E402
from zmq_api_bench import Http, Native, rate  # noqa: E402

NOISE = {"memory MiB": 1, "descriptors": 10, "threads": 10, "files": 10, "disk MiB": 16}
SMALL = {"snapshot_after": "8MiB", "segment_size": "8MiB", "history_bytes_max": "4MiB"}


def figures(node):
    status = Path(f"/proc/{node.process.pid}/status").read_text()
    kib, threads = (int(re.findall(rf"{n}:\s+(\d+)", status)[0]) for n in ("RssAnon", "Threads"))
    sizes = []
    for folder, _, names in os.walk(node.data_dir):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                sizes.append(os.path.getsize(os.path.join(folder, name)))
    descriptors = len(os.listdir(f"/proc/{node.process.pid}/fd"))
    return dict(zip(NOISE, (kib / 1024, descriptors, threads, len(sizes), sum(sizes) / 2**20)))


def keys(node, leader):
    for kind, target, writes in (Native, leader, True), (Http, node, False):
        callers = [kind(target, f"keys.k{i}", writes) for i in range(20)]
        rate(callers, 0.2)
        for caller in callers:
            caller.socket.close()


def jobs_and_watches(node, _leader):
    client = Simple(endpoint(node))
    cursor = client(200, "GET watch/app")["next"]
    values = [random.randbytes(random.randrange(20000)) for _ in range(20)]
    client(201, "POST messages/app/far/t", [{"value": value} for value in values])
    taken = client(200, "POST jobs/app/far/t/q", {"do": "take", "count": len(values)})
    lib.check_equal([job["value"] for job in taken["items"]], values)
    for job in taken["items"]:
        ack = {"do": "ack", "path": "app/far/t/q", "token": taken["token"], "offset": job["offset"]}
        put = {"do": "put", "path": f"app/done/{job['offset'] % 100}", "value": job["value"]}
        marker = {"once": f"once/{job['offset']}", "once_ttl_ms": 1000}
        client(200, "POST transaction", {**marker, "then": [ack, put]})
    lib.check(client(200, "GET watch/app", after=cursor)["items"], "the watch has changes")
    client.socket.close()


def locks_and_documents(node, _leader):
    api = Api(node)
    lock = Lock(api)
    lock.do("release", 204, lock.acquire())
    document = {f"k{random.randrange(500)}": random.randrange(9) for _ in range(100)}
    api(200, "PUT documents/config?prune", document)
    lib.check_equal(api(200, "GET documents/config"), document)
    node.ctl("ls", "-R", "app")
    time.sleep(0.1)


def soak(workspace, seconds):
    backups = {"backup_dir": workspace.directory("b"), "backup_every": "10s", "backup_keep": 1}
    cluster = lib.Cluster(workspace, zmq_api=PORT, console=PORT, **SMALL, **backups).start()
    nodes = list(cluster.nodes.values())
    cluster.ctl("mkdir", "-p", "app.far")
    cluster.ctl("move-subtree", "app.far", "--to", "new", timeout="60s")
    Api(nodes[0])(201, "PUT topics/app/far/t", {"max_messages": 500})
    leader, start = cluster.nodes[cluster.leader()], time.monotonic()

    def repeat(work):
        rounds = 0
        while time.monotonic() < start + seconds:
            work(nodes[rounds % len(nodes)], leader)
            rounds += 1
        return f"{work.__name__}: {rounds} rounds"

    samples = collections.defaultdict(lambda: ([], [], [], []))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        reports = pool.map(repeat, (keys, jobs_and_watches, locks_and_documents))
        while (quarter := int(4 * (time.monotonic() - start) / seconds)) < 4:
            for node in nodes:
                for name, value in figures(node).items():
                    samples[name, node.name][quarter].append(value)
            time.sleep(0.25)
        print(*reports, sep="\n")
    growing = []
    for (name, node), quarters in sorted(samples.items()):
        medians = [statistics.median(quarter) for quarter in quarters]
        print(f"{name:12}{node:6}", *(f"{median:7.0f}" for median in medians))
        if medians[3] > 1.05 * medians[2] + NOISE[name]:
            growing.append(f"{name} of {node}")
    lib.check_equal(growing, [], "what has not levelled off")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build")
    parser.add_argument("--minutes", type=float, default=10)
    arguments = parser.parse_args()

    def test_soak(workspace):
        soak(workspace, 60 * arguments.minutes)

    sys.argv[1:] = [arguments.build]
    lib.main({"test_soak": test_soak})


if __name__ == "__main__":
    main()

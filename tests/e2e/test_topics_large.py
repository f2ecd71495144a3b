"""Topics whose size matters: lagging nodes, replaced nodes and a stuck job.

DT_TOPIC_MIB sets how much each test publishes. The replacement needs four times as much disk space.
"""

import contextlib
import fnmatch
import os
import re
import shutil
import signal
import subprocess
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import lib
from lib import Cluster, Node, Workspace, check, check_equal, until
from helpers.topics import ACK, FAIL, HOUR_MS, Queue, Topic, value
from operation_names import Op

MIB = int(os.environ.get("DT_TOPIC_MIB", "16"))
BYTES = MIB << 20
COUNT = BYTES // len(value(0))
WAIT_S = 60 + MIB // 5


def _bytes(node: Node, pattern: str = "*.msg") -> int:
    total = 0
    for folder, _, names in os.walk(node.data_dir):  # rglob fails if the node removes a folder.
        for name in fnmatch.filter(names, pattern):
            with contextlib.suppress(FileNotFoundError):
                total += Path(folder, name).stat().st_size
    return total


def _lines(first: int, end: int) -> bytes:
    return b"".join(b"%0500d\n" % number for number in range(first, end))


@contextlib.contextmanager
def _publisher(cluster: Cluster, topic: str) -> Iterator[subprocess.Popen[bytes]]:
    """A `dtctl publish` that knows the future nodes too, and has to succeed."""
    command = [cluster.workspace.program("dtctl"), "publish", topic, "--timeout", "60s"]
    command += ["--endpoint", ",".join(cluster.service.values())]
    process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
    cluster.workspace.processes.append(process)
    yield process
    process.communicate(timeout=WAIT_S)
    check_equal(process.returncode, 0, "the publisher's exit code")


def _fill(cluster: Cluster, first: int, end: int) -> None:
    with _publisher(cluster, "t") as process:
        assert process.stdin
        process.stdin.writelines(value(offset) + b"\n" for offset in range(first, end))


def _trickle(cluster: Cluster, stop: threading.Event) -> int:
    count = 0
    with _publisher(cluster, "live") as process:
        assert process.stdin
        while not stop.wait(0.02):
            process.stdin.write(_lines(count, count + 1))
            process.stdin.flush()
            count += 1
    return count


def _compact(cluster: Cluster) -> None:
    """Make the running nodes drop their logs, so that any other node needs the files."""
    for _ in range(2):
        cluster.ctl("put", "key", "value", timeout="60s")
        cluster.caught_up(WAIT_S)
        for node in filter(Node.alive, cluster.nodes.values()):
            check(Topic(node).call(Op.SNAPSHOT_TAKE, None)[1] < 1 << 20, "a snapshot is small")


def _return_after_an_absence(cluster: Cluster) -> None:
    missed = COUNT // 4
    _fill(cluster, 0, COUNT - missed)
    _compact(cluster)
    node = cluster.nodes[3]
    node.kill()
    _fill(cluster, COUNT - missed, COUNT)
    _compact(cluster)
    start = len(node.log())
    node.start(wait=False)
    cluster.caught_up(WAIT_S)
    node.process.send_signal(signal.SIGUSR1)
    node.wait_log(r"fiber: \S+ \S+/main ", start)  # The lines about the transfer come before it.
    rounds = re.findall(r": (\d+) of \1 bytes are here, of which (\d+)", node.log(start))
    fetched = sum(int(each) for _, each in rounds)
    print(f"missed {BYTES // 4} bytes, fetched {fetched}", flush=True)
    check(0 < fetched < 0.26 * BYTES, f"only a quarter of {BYTES} is fetched: {rounds}")


def _kill_the_leader_during_the_transfer(cluster: Cluster, new: Node) -> None:
    until(lambda: _bytes(new) > BYTES // 64, "the transfer begins", WAIT_S)
    new.pause()
    check(_bytes(new) < BYTES, "the transfer is unfinished")
    old = cluster.leader(but=4)
    cluster.nodes[old].kill()
    cluster.nodes[old].start()
    cluster.nodes[3 - old].ctl("node", "set", "catch-up-rate", "default")
    cluster.nodes[old].ctl("transfer-leader", str(3 - old), "--timeout", "60s")
    new.resume()


def test_messages_outlive_an_absence_and_the_replacement_of_all_nodes(workspace: Workspace) -> None:
    after = f"{min(BYTES // 16, 256 << 20)}"
    cluster = Cluster(workspace, spare=3, snapshot_after=after, catch_up_rate="1GiB").start()
    for topic in ("t", "live"):
        cluster.ctl("topic", "add", topic)
    _return_after_an_absence(cluster)
    for node in cluster.nodes.values():
        node.ctl("node", "set", "catch-up-rate", str(BYTES // 16))

    stop = threading.Event()
    with ThreadPoolExecutor() as pool:
        published = pool.submit(_trickle, cluster, stop)
        try:
            for old, new in ((3, 4), (2, 5), (1, 6)):
                gone = cluster.nodes.pop(old)
                gone.kill()
                shutil.rmtree(gone.data_dir)
                node = cluster._node(new, seed=cluster.peer[cluster.leader()]).start(wait=False)
                words = ("node", "replace", str(old), str(new))
                plan = pool.submit(cluster.ctl, *words, timeout="60s", wait_s=WAIT_S)
                if new == 4:
                    _kill_the_leader_during_the_transfer(cluster, node)
                plan.result()
                cluster.nodes[new] = node
        finally:
            stop.set()
    for node in cluster.nodes.values():
        Topic(node).verify(0, COUNT)
        live = node.ctl("read", "live", "--from", "first").out
        check(live and live == _lines(0, published.result()), "each line is there once, in order")
        check_equal(Topic(node).status("topic_repaired_blocks"), 0, "blocks that came too late")


def test_a_stuck_job_holds_no_disk_space_while_the_others_pass(workspace: Workspace) -> None:
    limit = min(BYTES // 4, 256 << 20)
    queue = Queue(workspace.node(snapshot_after=limit // 4))
    queue.call(Op.TOPIC_SET, ["t", 1, [0, limit, 0, 1, 1]])  # It deletes only finished messages.
    queue.call(Op.QUEUE_SET, ["t.q", 1, [HOUR_MS, 3]])
    queue.publish(0, 2)
    stuck, _ = queue.take(1)
    for _ in range(3):
        token, offsets = queue.take(1)
        check_equal(offsets, [1], "the poisoned message")
        queue.call(Op.SETTLE, ["t.q", token, FAIL, 1, 1, 0])

    peak = 0
    for first in range(2, COUNT, 100):
        until(
            lambda: queue.call(Op.TAKE_EXTEND, ["t.q", stuck])
            and queue.call(Op.TOPIC_GET, ["t"])[3] < limit * 0.7,
            "space in the topic",
        )
        queue.publish(first, first + 100)
        token, offsets = queue.take(100)
        check_equal(offsets, list(range(first, first + 100)))
        queue.call(Op.SETTLE, ["t.q", token, ACK, first, 100])
        peak = max(peak, _bytes(queue.node, "*"))
    print(f"{BYTES} bytes passed, the data directory had at most {peak}")
    check(peak < 2 * limit + (512 << 20), f"the files and the log took {peak} bytes")
    until(lambda: _bytes(queue.node) == 0, "the files are removed")
    jobs = [job[:3] for job in queue.call(Op.JOB_LIST, ["t.q"])[0]]
    check_equal(jobs, [[0, 0, 1], [1, 3, 3]], "one held job and one dead letter")
    queue.call(Op.TAKE_END, ["t.q", stuck])
    check_equal(queue.take(10)[1], [0])


if __name__ == "__main__":
    lib.main(globals())

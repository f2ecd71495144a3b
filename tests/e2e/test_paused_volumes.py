"""A pause of the volumes stops the writes, but not the nodes."""

import threading
import time
from pathlib import Path

import lib
from volume import CLOUD, volumes


def waits_in_kernel(node):
    """Whether the thread that sends the heartbeats waits for a disk."""
    threads = Path(f"/proc/{node.process.pid}/task").glob("*/stat")
    (state,) = [text for each in threads if "(node)" in (text := _read(each))]
    return "(node) D" in state


def _read(path):
    try:
        return path.read_text()
    except OSError:  # A worker has ended.
        return ""


def test_no_node_waits_for_the_journal_of_its_file_system(workspace):
    with volumes(workspace, "node1", "node2", "node3") as disks:
        for disk in disks:
            disk.shape(**CLOUD)
        cluster = lib.Cluster(workspace, placement="compact").start()
        cluster.ctl("group", "add", "2")
        cluster.ctl("put", "temporary", "", "--ttl", "1h")
        stopping = threading.Event()

        def write(group):
            while not stopping.wait(0.2):
                cluster.ctl("--group", group, "put", "k", "", timeout="5s", code=None)

        for group in "12":
            threading.Thread(target=write, args=[group], daemon=True).start()
        for _ in range(2):
            time.sleep(2)
            for disk in disks:
                disk.pause(7)
            time.sleep(6.5)  # ext4 has begun to commit its journal.
            waiting = [node.name for node in workspace.nodes if waits_in_kernel(node)]
            lib.check_equal(waiting, [], "nodes that wait")
            cluster.ctl("put", "k", "", timeout="60s")
        stopping.set()


if __name__ == "__main__":
    lib.main(globals())

"""Backups, restores and message files over distant and thin links."""

import contextlib
import itertools
import os
import threading
from concurrent.futures import ThreadPoolExecutor

import dongting_client
import lib
from lib import check, check_equal
from cluster import ProxiedCluster
from helpers.distance import Distance
from helpers.topics import Topic, files
from operation_names import Op


@contextlib.contextmanager
def distant(node, round_trip_s, rate=0):
    """A function that runs dtctl at that distance."""
    with contextlib.closing(Distance(int(node.endpoint.split(":")[-1]), round_trip_s, rate)) as way:
        command = [node.workspace.program("dtctl"), "-e", f"tcp://{way.address}"]
        yield lambda *words: lib.run([*command, *words])


def put_values(node, count):
    lines = "".join(f"put data.{number} {os.urandom(5000).hex()}\n" for number in range(count))
    node.ctl("batch", "-p", "-", stdin=lines.encode())


def check_copy(node):
    copy, data = (node.ctl("export", "--format=json", path).out for path in ("copy", "data"))
    check(copy == data, "the keys are back")


def test_a_piece_has_the_size_that_is_asked_for(workspace):
    node = workspace.node()
    put_values(node, 500)
    with contextlib.closing(dongting_client.Client(node.endpoint, timeout=lib.WAIT_S)) as client:
        index = client.call(Op.SNAPSHOT_TAKE, None).body[0]
        for asked, size in ([], 256 << 10), ([0], 256 << 10), ([7], 7), ([1 << 60], 4 << 20):
            check_equal(len(client.call(Op.SNAPSHOT_READ, [index, 0, *asked]).body[1]), size)


def test_keys_and_messages_return_from_a_distance(workspace):
    node, saved = workspace.node(), f"{workspace.path}/saved"
    put_values(node, 600)
    Topic(node).publish(0, 1000)
    with distant(node, 0.03) as ctl:
        ctl("backup", "save", saved)
        ctl("backup", "restore", saved, "t", "--yes")
        ctl("backup", "restore", saved, "data", "--to", "copy", "--yes")
    Topic(node).verify(0, 1000)
    check_copy(node)


def test_a_large_restore_fits_through_a_thin_link(workspace):
    node, saved = workspace.node(), f"{workspace.path}/saved"
    put_values(node, 450)
    node.ctl("backup", "save", saved)
    with distant(node, 0.03, 400_000) as ctl:
        ctl("backup", "restore", saved, "data", "--to", "copy", "--yes")
    check_copy(node)


def test_the_pause_lasts_until_all_groups_have_begun(workspace):
    groups, stop = range(1, 21), threading.Event()
    node = workspace.node(groups=",".join(map(str, groups)))
    for group in groups[1:]:
        node.ctl("mount", f"g{group}", str(group))

    def transact(group):
        node.ctl(
            "batch", "--atomic", "-t", "60s", "-", stdin=f"put k v\nput g{group}.k v\n".encode()
        )

    def keep_transacting():
        while not stop.wait(0.05):
            transact(groups[-1])

    for group in groups[1:]:
        transact(group)
    with distant(node, 0.08) as ctl, ThreadPoolExecutor() as pool:
        worker = pool.submit(keep_transacting)
        try:
            said = ctl("backup", "save", f"{workspace.path}/saved").err
            check("transaction" not in said, said)
        finally:
            stop.set()
        worker.result()


def test_a_distant_replica_fetches_message_files(workspace):
    with contextlib.closing(ProxiedCluster(workspace, snapshot_after="1MiB").start()) as cluster:
        node = cluster.nodes[1]
        Topic(cluster.nodes[cluster.leader()]).publish(0, 1000)
        Topic(node).verify(999, 1000)
        node.ctl("snapshot", "take")
        node.stop()
        path = files(node)[0]
        sound = path.read_bytes()
        path.unlink()
        for ends in itertools.permutations(cluster.nodes, 2):
            cluster.proxy.shape(*ends, 0.08, 12_500_000)
        node.start()
        Topic(node).verify(0, 1000)
        lib.until(lambda: path.read_bytes() == sound, "the file is whole", period_s=0.2)


if __name__ == "__main__":
    lib.main(globals())

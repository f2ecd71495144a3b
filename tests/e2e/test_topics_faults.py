"""Topics beside damaged snapshots, late requests, a full disk and greedy clients."""

import contextlib
import os
import subprocess
import time
from pathlib import Path

import dongting_client as wire
import lib
from lib import Node, Workspace, check, check_equal, until
from helpers.limits import check_that_a_put_overtakes
from helpers.topics import ACK, NO_SPACE, Queue, Topic, files, flip, value
from operation_names import Op


def _compact(node: Node) -> None:
    """Publish 300 messages, which the node then has only in its files."""
    for first in range(0, 300, 100):
        Topic(node).publish(first, first + 100)
        Topic(node).call(Op.SNAPSHOT_TAKE, None)


def _damage_all_snapshots(workspace: Workspace, repair: str, **settings: str) -> None:
    cluster = lib.Cluster(
        workspace, snapshot_after="64KiB", segment_size="1MiB", election_time="2s", **settings
    ).start()
    number = cluster.leader()
    node = cluster.nodes[number]
    _compact(node)
    for each in cluster.nodes.values():
        each.kill()
    sound = [path.read_bytes() for path in files(node)]
    for path in Path(node.data_dir).glob("groups/1/snapshots/*.snapshot"):
        flip(path, 0)
    node.start(wait=False).wait_log(r"(\d) of \1 snapshots are damaged")
    node.ctl("topic", "show", "t", "--timeout", "300ms", code=6)  # Not 3, which means "not found".
    check(sound and [path.read_bytes() for path in files(node)] == sound, "the files stay")
    for each in cluster.nodes.values():
        if each is not node:
            each.start(wait=False)
    node.wait_log(repair)
    for each in cluster.nodes.values():
        Topic(each).verify(0, 300)


def test_a_node_whose_snapshots_are_all_damaged_deletes_no_topic(workspace: Workspace) -> None:
    _damage_all_snapshots(workspace, "bytes are here, of which 0 were fetched", past_age="0")


def test_such_a_node_rebuilds_its_topics_from_the_log_of_its_past(workspace: Workspace) -> None:
    _damage_all_snapshots(workspace, "replay first=1 ")


def test_a_late_copy_of_a_transaction_changes_neither_it_nor_the_next(workspace: Workspace) -> None:
    node = workspace.node()
    topic = Topic(node)
    topic.call(Op.TOPIC_SET, ["t", 1, []])
    session = wire.Session(topic.client, 600000)
    bodies = [
        [[], [[Op.PUBLISH, ["t", [[b"aborted"]]]], [wire.PUT, ["d.k", b"aborted"]]]],
        [[], [[Op.PUBLISH, ["t", [[value(0)]]]], [wire.PUT, ["d.k", b"0", wire.PARENTS]]]],
        [[], [[Op.PUBLISH, ["t", [[value(1)]]]], [wire.PUT, ["d.k", b"1"]]]],
    ]
    requests = [(Op.TRANSACTION, body, session.begin()) for body in bodies]
    replies = [session.send_once(*request) for request in requests]
    check_equal([reply.code == 0 for reply in replies], [False, True, True])
    topic.call(Op.SNAPSHOT_TAKE, None)
    node.kill()
    topic = Topic(node.start())
    session.client = topic.client
    for request, reply in zip(requests[:2], replies):  # Both would succeed now.
        late = session.send_once(*request)
        check_equal((late.code, late.body), (reply.code, reply.body), "the stored reply")
    session.close()
    check(session.send_once(*requests[0]).code != 0, "a copy that outlives its session is refused")
    check_equal((topic.call(Op.TOPIC_GET, ["t"])[2], node.ctl("get", "d.k").text), (2, "1"))
    topic.verify(0, 2)


def _fill(node: Node, queue: Queue) -> int:
    """Publish until messages fill the disk, and return their number. The log can fill it first.
    A snapshot then frees that space, and the node rightly accepts more."""
    end = 0
    while True:
        while (
            reply := queue.ask(Op.PUBLISH, ["t", [[value(end + i)] for i in range(50)]])
        ).code == 0:
            end += 50
        check_equal(reply.code, NO_SPACE)
        time.sleep(2.3)  # The refusal lapses after two seconds unless the node renews it.
        log = node.log()
        if log.rfind("is nearly full") > log.rfind("has space for messages again"):
            return end


def test_a_sole_node_restarts_on_a_full_disk_and_its_workers_free_it(workspace: Workspace) -> None:
    node = workspace.node(start=False)
    lib.mount_small(workspace.directory("node"), 128)
    try:
        queue = Queue(node.start())
        queue.call(Op.TOPIC_SET, ["t", 1, [0, 0, 0, 1]])
        end = _fill(node, queue)
        check_equal(queue.ask(Op.PUBLISH, ["t", [[b"refused"]]]).code, NO_SPACE)
        node.kill()
        with contextlib.suppress(OSError), open(Path(node.data_dir, "other"), "wb", 0) as file:
            while file.write(bytes(1 << 20)):
                pass
        check_equal(os.statvfs(node.data_dir).f_bavail, 0, "free blocks")

        node.start(groups="1,2").kill()  # Recording a group needs the space of the reserve.
        queue = Queue(node.start())
        until(lambda: queue.status("topic_low_disk_node") == 1, "the node notices its disk")
        check_equal(queue.ask(Op.PUBLISH, ["t", [[b"refused"]]]).code, NO_SPACE)
        node.ctl("lock", "lock", "--", "true")
        queue.verify(0, 50)
        queue.call(Op.TOPIC_SET, ["t", 2, [3600000]])
        queue.call(Op.TOPIC_TRIM, ["t", 50])
        for first in range(50, end, 50):
            queue.call(Op.SETTLE, ["t.q", queue.take(50)[0], ACK, first, 50])
        until(lambda: queue.ask(Op.PUBLISH, ["t", [[value(end)]]]).code == 0, "publishing resumes")
        queue.verify(end, end + 1)
    finally:
        if node.alive():
            node.kill()
        subprocess.run(["umount", "--lazy", node.data_dir], check=True)


def test_only_readers_of_old_messages_use_the_disk_and_they_take_turns(
    workspace: Workspace,
) -> None:
    node = workspace.node()
    _compact(node)
    topic, other = Topic(node.restart()), Topic(node)
    for end in range(300, 320):
        waiting = other.client.send(Op.TOPIC_READ, ["t", 0, end, 0, 0, 60000])
        other.client.flush()
        until(lambda: topic.status("topic_waiting_reads") == 1, "a waiting read")
        topic.publish(end, end + 1)
        check(other.client.wait(waiting).body[4][0][1] == [value(end)], f"the message at {end}")
    check_equal(topic.status("topic_disk_reads"), 0, "disk reads for a reader at the end")

    def overtakes() -> bool:
        goal = topic.status("topic_disk_reads") + 1000
        sent = [other.client.send(Op.TOPIC_READ, ["t", 0, i % 200, 1]) for i in range(1000)]
        other.client.flush()
        until(lambda: topic.status("topic_disk_reads") == goal, "all reads are queued")
        topic.verify(7, 8)
        other.client.ping()
        answered = len(other.client._replies)
        check_equal({other.client.wait(number).code for number in sent}, {0})
        return answered < 500

    until(overtakes, "a read overtakes most reads that another client has queued")


def test_a_put_overtakes_the_publishes_of_another_client(workspace: Workspace) -> None:
    topic = Topic(workspace.node())
    topic.call(Op.TOPIC_SET, ["t", 1, []])
    body = ["t", [[b""]] * 10000]
    check_that_a_put_overtakes(topic.client, Op.PUBLISH, body)


def test_a_group_with_idle_topics_sleeps_and_has_none_of_their_files_open(
    workspace: Workspace,
) -> None:
    cluster = lib.Cluster(workspace, 2, sleep_after="300ms", election_time="2s").start()
    topic = Topic(cluster.nodes[cluster.leader()])
    topic.call(Op.TOPIC_SET, ["t", 1, []])
    for first in range(0, 10000, 500):
        paths = [f"many.{i}" for i in range(first, first + 500)]
        sent = [
            topic.client.send(Op.TOPIC_SET, [path, 1, [3600000], wire.PARENTS]) for path in paths
        ]
        check_equal({topic.client.wait(number).code for number in sent}, {0})
        steps = [[Op.PUBLISH, [path, [[value(0) if path == paths[0] else b"v"]]]] for path in paths]
        topic.call(Op.TRANSACTION, [[], steps])
    topic.call(Op.SNAPSHOT_TAKE, None)
    check_equal(len(files(topic.node)), 20, "files")

    def rests() -> bool:
        links = Path(f"/proc/{topic.node.process.pid}/fd").iterdir()
        with contextlib.suppress(FileNotFoundError):
            is_open = any(link.readlink().suffix == ".msg" for link in links)
            return bool(topic.status("asleep")) and not is_open
        return False

    until(rests, "the group sleeps without an open message file", period_s=0.05)


if __name__ == "__main__":
    lib.main(globals())

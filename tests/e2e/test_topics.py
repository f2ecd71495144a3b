"""Topics on real nodes and disks, through the protocol: restarts, damage, new members and a full disk."""

import os
import re
import subprocess
from pathlib import Path

import dongting_client as wire
import lib
from cluster import check_memory_use
from lib import check, check_equal, until
from operation_names import Op
from helpers.topics import CORRUPT, NOT_FOUND, NO_SPACE, Topic, files, flip, value


def test_a_message_keeps_its_parts_and_a_waiting_reader_gets_it(workspace):
    topic = Topic(workspace.node(placement="spread"))
    topic.call(Op.TOPIC_SET, ["t", 1, []])
    reader = wire.Client(topic.node.endpoint, timeout=80)

    def wait_at(offset):
        number = reader.send(Op.TOPIC_READ, ["t", 0, offset, 0, 0, 60000])
        reader.flush()
        until(lambda: topic.status("topic_waiting_reads") == 1, "a waiting read")
        return number

    waiting = wait_at(0)
    topic.call(
        Op.PUBLISH, ["t", [[None], [""], ["text", None, "h", "1", "h", None], [b"\xff", b"key"]]]
    )
    expected = [[None], [b""], [b"text", None, b"h", b"1", b"h", None], [b"\xff", b"key"]]
    check_equal([message for _, message in reader.wait(waiting).body[4]], expected)
    check_equal(topic.call(Op.TOPIC_READ, ["t", 0, 4, 0, 0, 30])[3:], [4, []], "a wait that ends")
    waiting = wait_at(4)
    topic.call(Op.TOPIC_REMOVE, ["t"])
    check_equal(reader.wait(waiting).code, NOT_FOUND, "a wait at a topic that is removed")
    topic.call(Op.TOPIC_SET, ["t", 1, []])
    wait_at(0)
    topic.node.stop(wait_s=40)  # It fails if the node lets the read wait for its whole minute.


def test_a_topic_is_larger_than_memory_and_survives_a_kill(workspace):
    node = workspace.node(memory_max="16MiB")
    topic = Topic(node)
    topic.publish(0, 20000)
    topic.verify(19990, 20000)
    peak_kib = int(
        re.search(r"VmHWM:\s+(\d+)", Path(f"/proc/{node.process.pid}/status").read_text())[1]
    )
    check_memory_use(
        workspace.build,
        peak_kib < 100 * 1024,
        f"200 MB of messages took {peak_kib} KiB",
    )
    node.kill()
    node.start()
    topic = Topic(node)
    topic.verify(0, 20000)
    time_ms = topic.call(Op.TOPIC_READ, ["t", 0, 12345, 1])[4][0][0]
    found = topic.call(Op.TOPIC_READ, ["t", 3, time_ms, 1])[3]
    before, at = (
        topic.call(Op.TOPIC_READ, ["t", 0, offset, 1])[4][0][0] for offset in (found - 1, found)
    )
    check(before < time_ms == at, "a read from a time starts at the first message with that time")
    check(
        topic.call(Op.SNAPSHOT_TAKE, None)[1] < 16384, "the snapshot does not contain the messages"
    )
    topic.call(Op.TOPIC_SET, ["t", 2, [1000]])
    until(lambda: not files(node), "an idle group frees the files that have expired")


def test_replicas_repair_each_other_and_fill_a_new_member(workspace):
    cluster = lib.Cluster(workspace, spare=1, snapshot_after="1MiB", placement="spread")
    cluster.start()
    leader = Topic(cluster.nodes[cluster.leader()])
    leader.call(Op.TOPIC_SET, ["t", 1, [0, 32 << 20]])
    leader.publish(0, 2000)
    for node in cluster.nodes.values():
        Topic(node).verify(1999, 2000)
        Topic(node).call(Op.SNAPSHOT_TAKE, None)
    for node in cluster.nodes.values():
        node.stop()
    sound = [path.read_bytes() for path in files(cluster.nodes[1])]
    check_equal(len(sound), 5, "files")
    for number, node in cluster.nodes.items():
        flip(files(node)[0], 10 * number)
    os.truncate(files(cluster.nodes[1])[1], 100000)
    files(cluster.nodes[2])[4].unlink()
    cluster.start()
    cluster.join(4)
    cluster.ctl(
        "member",
        "add",
        "4",
        "--peer",
        cluster.peer[4],
        "--service",
        cluster.service[4],
        timeout="60s",
    )
    for node in cluster.nodes.values():
        Topic(node).verify(0, 2000)
        until(
            lambda node=node: [path.read_bytes() for path in files(node)] == sound,
            f"the files of {node.name}",
        )
    cluster.nodes[4].wait_log("message files of snapshot")


def test_a_sole_node_names_the_damaged_offsets(workspace):
    node = workspace.node()
    Topic(node).publish(0, 100)
    Topic(node).call(Op.SNAPSHOT_TAKE, None)
    node.stop()
    flip(files(node)[0], 101)
    node.start()
    topic = Topic(node)
    topic.verify(0, 40)
    reply = topic.ask(Op.TOPIC_READ, ["t", 0, 40])
    check(
        reply.code == CORRUPT and "offsets 40 to 41 " in str(reply.extras), f"the refusal: {reply}"
    )
    topic.publish(100, 110)
    topic.verify(42, 110)
    check_equal(topic.status("topic_damaged_files"), 1)


def test_a_full_disk_of_a_follower_refuses_only_publishes(workspace):
    cluster = lib.Cluster(workspace)
    small = cluster.nodes[3]
    os.mkdir(small.data_dir)
    lib.mount_small(small.data_dir, 256)
    try:
        cluster.start()
        if cluster.leader() == 3:
            cluster.ctl("transfer-leader", "1")
        topic = Topic(cluster.nodes[cluster.leader(but=3)])
        topic.call(Op.TOPIC_SET, ["t", 1, []])
        other = cluster.nodes[3 - cluster.leader(but=3)]
        other.kill()
        until(
            lambda: [
                each.get("active") for each in topic.call(Op.CONFIG_GET, None)["members"]
            ].count(False)
            == 1,
            "the leader knows that the quorum needs the small disk",
        )
        end = 0
        while (
            reply := topic.ask(Op.PUBLISH, ["t", [[value(end + i)] for i in range(50)]])
        ).code == 0:
            end += 50
            check(end < 30000, "more messages were accepted than the disk holds")
            Topic(small).verify(end - 1, end)
        check(reply.code == NO_SPACE and "node 3" in str(reply.extras), f"the refusal: {reply}")
        other.start()
        until(
            lambda: topic.ask(Op.PUBLISH, ["t", [[value(end)]]]).code == 0,
            "publishes continue without the small disk",
        )
        end += 1
        check("disk nearly full" in cluster.ctl("cluster", code=6).text, "the node is named")
        small.kill()
        small.start()
        cluster.caught_up()
        other.kill()
        cluster.ctl("put", "key", "value")
        cluster.ctl("lock", "lock", "--", "true")
        topic.call(Op.POSITION_SET, ["t.c", end])
        topic.call(Op.SETTLE, ["t.q", topic.call(Op.TAKE, ["t.q", 10])[1], 0, 0, 10])
        Topic(small).verify(0, end)
        until(
            lambda: topic.status("topic_low_disk_node") == 3, "the restarted node reports its disk"
        )
        topic.call(Op.TOPIC_TRIM, ["t", end])
        until(
            lambda: topic.ask(Op.PUBLISH, ["t", [[value(end)]]]).code == 0,
            "publishes are accepted again",
        )
        Topic(small).verify(end, end + 1)
    finally:
        if small.alive():
            small.kill()
        subprocess.run(["umount", "--lazy", small.data_dir], check=True)


def test_a_disk_quota_stops_publishes_until_retention_frees_space(workspace):
    node = workspace.node()
    Topic(node).publish(0, 150)
    node.ctl("quota", "set", ".", "--disk", "1MiB")
    Topic(node).call(Op.SNAPSHOT_TAKE, None)
    node.kill()
    node.start()
    topic = Topic(node)
    extras = topic.ask(Op.PUBLISH, ["t", [[b""]]]).extras
    check("bytes for messages" in str(extras), "the refusal")
    check_equal(extras[8], 268, "its reason is MESSAGE_QUOTA")
    shown = node.ctl("quota", "show").text
    check("full" in shown and f"disk={topic.call(Op.TOPIC_GET, ['t'])[3]}/1048576" in shown, shown)
    topic.call(Op.TOPIC_TRIM, ["t", 150])
    topic.call(Op.TOPIC_SET, ["t", 2, [0, 1 << 20]])
    topic.publish(150, 650)  # A topic whose own limit equals the quota is never refused.


def test_idle_topics_take_little_memory_and_no_files(workspace):
    topic = Topic(workspace.node())
    topic.call(Op.TOPIC_SET, ["other", 1, []])
    for operation, rest in (Op.TOPIC_SET, [1, [], 1]), (Op.PUBLISH, [[[b"hello"]]]):
        for first in range(0, 10000, 500):
            numbers = [
                topic.client.send(operation, [f"many.{i}", *rest])
                for i in range(first, first + 500)
            ]
            check_equal({topic.client.wait(number).code for number in numbers}, {0})
    topic.call(Op.SNAPSHOT_TAKE, None)
    check(topic.status("memory_bytes") < 64 << 20 and not files(topic.node), "memory and files")
    listed, more = [], True
    while more:
        page, more = topic.call(Op.TOPIC_LIST, ["many", 0, listed[-1] if listed else None])
        listed += [path for path, _ in page]
    check(listed == sorted(b"many.%d" % i for i in range(10000)), "each topic is listed once")


if __name__ == "__main__":
    lib.main(globals())

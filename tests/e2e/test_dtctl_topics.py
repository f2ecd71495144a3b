"""dtctl topic, publish, read and position, and what the commands for keys do with topics."""

import datetime
import os
import pty
import signal
from typing import Any

import lib
from lib import Cluster, Node, Workspace, check, check_equal, until
from helpers.access import Guarded
from helpers.commands import node_with_topic, numbers, says, show, start


def positions(node: Node | Cluster) -> list[int]:
    return [consumer["position"] for consumer in show(node)["consumers"]]


def test_a_topic_is_added_changed_trimmed_and_removed(workspace: Workspace) -> None:
    node = workspace.node()
    node.ctl("topic", "add", "a.t", "--keep", "7d", "--max-bytes", "100GiB")
    says(node.ctl("topic", "add", "a.t", code=4), "already exists")
    node.ctl("topic", "set", "a.t", "--max-messages", "10", "--refuse-when-full", "yes")
    check_equal((show(node)["keep_ms"], show(node)["max_bytes"]), (7 * 86400_000, 100 << 30))
    node.ctl("topic", "set", "a.t", "--keep", "none")
    check_equal(show(node)["keep_ms"], 0)
    check_equal(
        node.ctl("publish", "a.t", stdin=numbers(0, 10)).text, "published 10, offsets 0 to 9\n"
    )
    node.ctl("publish", "a.t", "more", code=8)
    node.ctl("publish", "a", "v", code=4)
    node.ctl("topic", "set", "b", "--keep", "1d", code=3)
    node.ctl("topic", "trim", "a.t", "--before", "11", code=4)
    for place, count in ("1h", 0), ("3", 3), ("last", 6):
        check_equal(
            node.ctl("topic", "trim", "a.t", "--before", place, "-o", "json").record()["messages"],
            count,
        )
    node.ctl("topic", "rm", "a.t", code=2)
    node.ctl("topic", "rm", "a.t", "-y")
    node.ctl("read", "a.t", "--follow", code=3)


def test_bad_input_changes_nothing(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 1)
    before = show(node)
    for line in (
        "topic set a.t",
        "topic set a.t --keep 7",
        "topic set a.t --max-bytes 100",
        "topic rm a.t -y --before 1",
        "topic trim a.t",
        "topic trim a.t --before 2099-02-30",
        "topic trim a.t --before 0.0",
        "publish a.t v --nil",
        "publish a.t v -H a=1 -H 2",
        "publish a.t --input xml",
        "read a.t --consumer=",
        "read a.t --consumer c -o table",
        "position set a t.c 0",
        "position set a.t c",
    ):
        node.ctl(*line.split(), code=2)
    for text in (
        b"[]",
        b'{"value":1}',
        b'{"value":"v","kye":"k"}',
        b'{"value":{"base64":"YQ==","text":"b"}}',
        b'{"value":"v","headers":{"a":"b"}}',
        "1\n".encode("utf-16"),
    ):
        node.ctl("publish", "a.t", "--input", "json", stdin=text, code=2)
    node.ctl("publish", "a.t", "v", "--guard", "lock=1", code=4)
    check_equal(node.ctl("read", "a.t", "--consumer", "c", "--guard", "lock=1", code=4).out, b"")
    check_equal(show(node), before)


def test_lines_become_messages(workspace: Workspace) -> None:
    node = node_with_topic(workspace)
    text = b"\xef\xbb\xbfa\r\n\r\n\\\0\xff\rb\nlast"
    node.ctl("publish", "a.t", stdin=text)
    check_equal(node.ctl("read", "a.t").out, b"a\n\n\\\0\xff\rb\nlast\n")
    node.ctl("publish", "a.t", "--input", "raw", stdin=text)
    check_equal(node.ctl("read", "a.t", "--from", "4").out, text + b"\n")
    for size in (1 << 20) + 1, 12 << 20:
        says(
            node.ctl("publish", "a.t", stdin=b"1\n2\n" + b"x" * size + b"\n4\n", code=8),
            "stopped before line 3",
        )
    check_equal(node.ctl("read", "a.t", "--from", "8").out, b"1\n2\n1\n2\n")


def test_json_copies_every_part_of_a_message(workspace: Workspace) -> None:
    node = node_with_topic(workspace)
    node.ctl("publish", "a.t", "-", stdin=bytes(1 << 20))
    node.ctl("publish", "a.t", "--file", workspace.file("all", bytes(range(256))))
    node.ctl("publish", "a.t", "", "-k", "")
    node.ctl("publish", "a.t", "--nil", "-k", "k", "-H", "a=1", "-H", "a=")
    node.ctl(
        "publish",
        "a.t",
        "--input",
        "json",
        stdin=b'{"value":"\\n","headers":[{"name":{"hex":"ff"},"value":null}]}',
    )
    check_equal(
        [line.split("\t")[2:] for line in node.ctl("read", "a.t", "-l", "--from", "2").lines],
        [["", "", ""], ["k", "a=1,a="], ["", "\\xff", "\\n"]],
    )

    def messages(topic: str) -> list[Any]:
        return [
            dict(record, time_ms=0) for record in node.ctl("read", topic, "-o", "json").records()
        ]

    check_equal(
        [each["key"] and each["key"]["text"] for each in messages("a.t")],
        [None, None, "", "k", None],
    )
    for copy, flags in ("base64", []), ("hex", ["--hex"]):
        node.ctl("topic", "add", copy)
        lines = node.ctl("read", "a.t", "-o", "json", *flags).out
        node.ctl("publish", copy, "--input", "json", stdin=lines)
        check(messages(copy) == messages("a.t"), f"the {copy} copy differs")


def test_json_lines_and_commas_are_only_data(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 1)
    line = node.ctl("read", "a.t", "-o", "json").out
    node.ctl("publish", "a.t", "-H", "accept=x,q=1", "-H", "b=,", stdin=line)
    check_equal(node.ctl("read", "a.t", "--from", "1").out, line)
    headers = node.ctl("read", "a.t", "--from", "1", "-o", "json").record()["headers"]
    check_equal([header["value"]["text"] for header in headers], ["x,q=1", ","])


def test_publish_fills_a_topic_that_refuses_when_full(workspace: Workspace) -> None:
    node = workspace.node()
    node.ctl("publish", "a.t", stdin=b"", code=3)
    refuse = ("a.t", "--refuse-when-full", "yes")
    for action in "add", "set":
        says(node.ctl("topic", action, *refuse), "has no effect")
    node.ctl("topic", "set", "a.t", "--max-messages", "777")
    check_equal(node.ctl("topic", "set", *refuse).err, "")
    says(node.ctl("publish", "a.t", stdin=numbers(0, 30_000), code=8), "stopped before line 778")
    check_equal(node.ctl("read", "a.t").out, numbers(0, 777))


def test_a_message_cannot_steer_a_terminal(workspace: Workspace) -> None:
    node = node_with_topic(workspace)
    node.ctl("publish", "a.t", "\033[2J")
    screen, terminal = pty.openpty()
    check_equal(start(node, "read", "a.t", stdout=terminal).wait(lib.WAIT_S), 0)
    check_equal(os.read(screen, 7), b"\\x1b[2J")
    os.close(screen)
    os.close(terminal)


def test_a_read_starts_at_any_place(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 3)
    zone = datetime.timezone(-datetime.timedelta(hours=5, minutes=30))
    times = [record["time_ms"] for record in node.ctl("read", "a.t", "-o", "json").records()]
    oldest, later = (
        datetime.datetime.fromtimestamp(ms / 1000, zone).isoformat()
        for ms in (times[0], times[-1] + 1)
    )
    for place, first in {
        "first": 0,
        "last": 2,
        "end": 3,
        "1": 1,
        "1h": 0,
        "2000-01-01": 0,
        "2999-01-01T00:00Z": 3,
        oldest: 0,
        later: 3,
    }.items():
        check_equal(node.ctl("read", "a.t", "--from", place).out, numbers(first, 3), place)
        node.ctl("position", "set", "a.t", "c", place)
        check_equal(positions(node), [first], place)
    node.ctl("read", "a.t", "--from", "4", code=4)
    for line, word in ("read a.t --from l", "last"), ("topic tr", "trim"), ("publish a.", "a.t"):
        check_equal(node.ctl("complete", "--", *line.split()).text.split(), [word])


def test_a_consumer_moves_only_past_what_was_written(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 10)
    read = ("read", "a.t", "--consumer", "c")
    check_equal(node.ctl(*read, "--count", "2", "--from", "1").out, numbers(1, 3))
    for code, output in (0, os.pipe()), (1, os.pipe()[::-1]):  # Unread, and not writable.
        if code == 0:
            os.close(output[0])
        check_equal(start(node, *read, "--follow", stdout=output[1]).wait(lib.WAIT_S), code)
        check_equal(positions(node), [3])
    dtctl = [workspace.program("dtctl"), "-e", node.endpoint]
    says(lib.run(["sh", "-c", 'exec "$0" "$@" >&-', *dtctl, *read], code=1), "output is closed")
    check_equal(positions(node), [3])
    node.ctl("topic", "trim", "a.t", "--before", "5")
    says(node.ctl(*read, code=12), "after the gap, move a consumer with dtctl position set")
    says(node.ctl(*read, code=12), "2 missed")
    check(
        "position 3, lag 5, missed 2" in node.ctl("topic", "show", "a.t").text, "show has the lag"
    )
    node.ctl("position", "set", "a.t", "c", "first")
    ran = node.ctl(*read, "--from", "end")
    says(ran, "continues at offset 5")
    check_equal((ran.out, positions(node)), (numbers(5, 10), [10]))
    node.ctl("position", "rm", "a.t", "c")
    node.ctl("position", "rm", "a.t", "c", code=3)


def test_a_slow_pipe_is_published_as_it_comes_until_ctrl_c(workspace: Workspace) -> None:
    node = node_with_topic(workspace)
    reader = start(node, "read", "a.t", "--follow", "--consumer", "c")
    publisher = start(node, "publish", "a.t")
    publisher.stdin.write(b"1\n2\nhal")
    check_equal([reader.stdout.readline(), reader.stdout.readline()], [b"1\n", b"2\n"])
    for process in publisher, reader:
        process.send_signal(signal.SIGINT)
        process.stdin.close()
        check_equal(process.wait(lib.WAIT_S), 130)
    check_equal(publisher.stdout.read(), b"published 2, offsets 0 to 1\n")
    check_equal((show(node)["end"], positions(node)), (2, [2]))
    publisher = start(node, "publish", "missing")
    publisher.stdin.write(b"1\n")
    check_equal(publisher.wait(lib.WAIT_S), 3, "the exit code while the pipe is still open")


def test_a_consumer_does_not_pass_what_is_still_in_the_pipe(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 100)
    node.ctl("read", "a.t", "--consumer", "c", "--count", "10")
    reader = start(node, "read", "a.t", "--consumer", "c")
    check_equal(os.read(reader.stdout.fileno(), 3), b"10\n")
    reader.stdout.close()
    reader.wait(lib.WAIT_S)
    check_equal(positions(node), [10])


def test_a_follower_outlasts_an_outage_but_not_its_reader(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 1)
    reader = start(node, "read", "a.t", "--follow", "--timeout", "2s")
    check_equal(reader.stdout.readline(), b"0\n")
    node.kill()
    check(b"still trying" in reader.stderr.readline(), "the outage is reported")
    node.start()
    node.ctl("publish", "a.t", "1")
    check_equal(reader.stdout.readline(), b"1\n")
    reader.stdout.close()
    check_equal(reader.wait(lib.WAIT_S), 0)


def test_a_killed_leader_neither_loses_nor_repeats_a_line(workspace: Workspace) -> None:
    cluster = Cluster(workspace, 3).start()
    leader = cluster.nodes[cluster.leader()]
    until(lambda: cluster.ctl("topic", "add", "a.t", code=None).code == 0, "the topic is added")
    with open(workspace.file("out"), "r+b") as out:
        reader = start(cluster, "read", "a.t", "-f", "-n100000", "--consumer=c", "-t1m", stdout=out)
        until(lambda: positions(cluster), "the reader has started")
        publisher = start(cluster, "publish", "a.t", "-t1m")
        publisher.stdin.write(numbers(0, 50_000))
        leader.kill()
        publisher.communicate(numbers(50_000, 100_000), timeout=90)
        check_equal((publisher.returncode, reader.wait(90)), (0, 0))
        out.seek(0)
        check(out.read() == numbers(0, 100_000), "each line arrives once and in order")
    check_equal((show(cluster)["end"], positions(cluster)), (100_000, [100_000]))


def test_a_transaction_publishes_and_moves_a_consumer_once(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 1)
    node.ctl("position", "set", "a.t", "c", "0")
    lines = ("if position a.t c 0", "topic-end a.t 1", "then publish a.t v", "position a.t c 1")
    text = node.ctl("txn", "-n", *lines).out
    check_equal(node.ctl("txn", "-o", "json", "-", stdin=text).records()[1]["offset"], 1)
    node.ctl("txn", lines[0], *lines[2:], code=10)
    node.ctl("txn", "if topic-end a.t 1", *lines[2:], code=10)
    node.ctl("txn", "publish a.t w", "position a.t c 9", code=4)
    node.ctl("txn", '{"then":[{"verb":"position","path":"a.t","consumer":"d","number":2}]}')
    check_equal((node.ctl("read", "a.t").out, positions(node)), (b"0\nv\n", [1, 2]))


def test_topics_behind_mount_points(workspace: Workspace) -> None:
    cluster = Cluster(workspace, 1).start()
    for path, group in ("m", "5"), ("m.n", "6"):
        cluster.ctl("group", "add", group)
        cluster.ctl("mount", path, group)
    topics = ["a.t", "m.t", "m.n.t"]
    for topic in topics:
        cluster.ctl("topic", "add", topic)
        cluster.ctl("publish", topic, stdin=numbers(0, 3))
    says(cluster.ctl("mount", "a", "5", "--replace", code=4), "topic")
    says(cluster.ctl("unmount", "m.n", "--remove", code=4), "topic")
    cluster.ctl("move-subtree", "a", "--to", "6")
    for path, expected in (".", topics), ("m", topics[1:]), ("m.t", ["m.t"]):
        check_equal(
            [line.split("\t")[0] for line in cluster.ctl("topic", "list", path).lines], expected
        )
    for topic in topics:
        check_equal(cluster.ctl("read", topic, "--consumer", "c").out, numbers(0, 3))


def test_producers_and_consumers_need_only_their_own_permissions(workspace: Workspace) -> None:
    guarded = Guarded(workspace)
    guarded.admin("topic", "add", "a.t")
    producer = guarded.add("producer", "write a.t")
    consumer = guarded.add("consumer", "read a.t", "write a.t.own")
    guarded.ask(producer, "publish", "a.t", "v")
    guarded.ask(producer, "publish", "a.t")  # The input is empty.
    guarded.ask(producer, "topic", "rm", "a.t", "-y", code=5)
    guarded.ask(consumer, "publish", "a.t", "w", code=5)
    check_equal(guarded.ask(consumer, "read", "a.t", "--consumer", "other", code=5).out, b"")
    check_equal(guarded.ask(consumer, "read", "a.t", "--consumer", "own").out, b"v\n")
    check_equal(len(guarded.ask(consumer, "topic", "list", "a.t").lines), 1)


def test_a_large_subtree_with_a_topic_is_not_removed_in_part(workspace: Workspace) -> None:
    node = node_with_topic(workspace)
    node.ctl("batch", "-", stdin=b"".join(b"put a.%d v\n" % key for key in range(11_000)))
    says(node.ctl("rm", "-ry", "a", code=4), "topic")
    check_equal(node.ctl("ls", "--count-only", "a").lines, ["11001"])


def test_listings_show_what_belongs_to_a_topic(workspace: Workspace) -> None:
    node = node_with_topic(workspace)
    node.ctl("txn", "publish a.t v", "position a.t c 0", "put a.k v")
    check_equal([line[0] for line in node.ctl("ls", "-lR", "a").lines], ["-", "q", "c"])
    check_equal(
        [each["kind"] for each in node.ctl("ls", "-R", "a", "-o", "json").records()],
        ["value", "topic", "consumer"],
    )


def test_export_and_tree_recognize_a_mounted_topic(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 1)
    node.ctl("move-subtree", "a.t", "--to", "new")
    out = workspace.directory("out")
    says(node.ctl("export", "a", out, code=1), "skipped t: a topic")
    check_equal(os.listdir(out), [])
    check("t (topic)" in node.ctl("tree").text, "tree marks the topic")


def test_commands_for_keys_never_drop_a_topic_silently(workspace: Workspace) -> None:
    node = workspace.node()
    index = str(node.ctl("put", "k", "old", "-o", "json").record()["index"])
    node.ctl("topic", "add", "a.t")
    node.ctl("txn", "publish a.t v", "position a.t c 0", "put a.k v", "put k new")
    before = show(node)
    for line in (
        "rm -ry a",
        "rm -rn a",
        "rm a.t",
        "rm a.t.c",
        "rm a.t --prefix c -y",
        "mv a b",
        "get a.t",
        "put a.t.c 1",
    ):
        says(node.ctl(*line.split(), code=4), "topic")
    check("t (topic)" in node.ctl("tree").text, "tree marks the topic")
    out = workspace.directory("out")
    says(node.ctl("export", "a.t", out, code=4), "a topic")
    says(node.ctl("export", "a", out, code=1), "skipped t: a topic")
    check_equal(os.listdir(out), ["k"])
    says(node.ctl("import", out, "--to", "a.t", code=4), "topic")
    says(node.ctl("diff", ".", index), "a.t is a topic")
    says(node.ctl("revert", ".", index), "not rolled back")
    check_equal(node.ctl("ls", "-Rv").lines, ["a.", "a.t.", "a.t.c\t0", "k\told"])
    check_equal(show(node), before)


if __name__ == "__main__":
    lib.main(globals())

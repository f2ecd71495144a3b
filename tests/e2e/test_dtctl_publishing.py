"""dtctl with timers, named producers, change feeds, partitions and order by key."""

import hashlib
import json
import os
import signal
import struct

import lib
from lib import Cluster, Node, Workspace, check, check_equal, until
from helpers.access import Guarded
from helpers.commands import (
    counts,
    field,
    hears,
    node_with_topic,
    numbers,
    queue,
    run,
    says,
    show,
    spawn,
    start,
    with_group,
    work,
)


def keyed(count: int) -> bytes:
    return b"".join(b'{"key":"k%d","value":"%d"}\n' % (i % 10, i) for i in range(count))


def contents(node: Node | Cluster) -> list[int]:
    return sorted(int(line) for i in range(3) for line in run(node, f"read e.{i}").lines)


def test_a_timer_is_set_moved_and_cancelled(workspace: Workspace) -> None:
    node = node_with_topic(workspace)
    for rest, result in (
        ("a", "created"),
        ("\x1b -k k -H h=1", "replaced"),
        ("c --keep-existing", "kept"),
    ):
        check_equal(field(node, f"timer set a.t n --delay 2d {rest}", "result"), [result])
    check_equal(run(node, "timer show a.t n").lines[1:], ["k\th=1\t\\x1b"])
    check_equal([round(ms / 86400_000) for ms in field(node, "timer list a.t", "left_ms")], [2])
    says(run(node, "topic rm a.t", 2), "0 messages, 1 timers")
    run(node, "timer cancel a.t n --guard l=1", 4)
    check_equal(field(node, "timer move a.t n --at 2020-01-01", "result"), ["moved"])
    check_equal(run(node, "read a.t -f -n1").out, b"\x1b\n")
    for line in "cancel a.t n", "show a.t n", "move a.t n --delay 1", "list b":
        run(node, f"timer {line}", 3)
    name = run(node, "publish a.t --at 2099-01-01 v").text.split()[-1]
    check_equal(field(node, f"timer show a.t {name}", "value"), ["v"])
    for line in "timer list a.t", f"timer show a.t {name}":
        timer = run(node, line + " -ojson").record()
        check_equal((timer["kind"], timer["due_time_ms"]), ("time_of_day", 4070908800000))
    check_equal(run(node, "timer list a.t").text.count("\t"), 3, "the released columns")
    run(node, f"timer cancel a.t {name}")
    run(node, "publish a.t --delay 1ms", stdin=numbers(0, 12_000))
    until(lambda: show(node)["timers"] == 0, "the timers have fired")
    check_equal(sorted(map(int, run(node, "read a.t --from 1").lines)), list(range(12_000)))


def test_bad_input_changes_nothing(workspace: Workspace) -> None:
    node = node_with_topic(workspace)
    for line in (
        "timer set a.t n v",
        "timer set a.t n v --delay 1 --at 2031-01-01",
        "timer set a.t n v --at 2031-02-30",
        "timer set a.t n v --at 2999-01-01",
        "timer set a.t n v --nil --delay 1",
        "timer set a.t n -k k --delay 1",
        "timer set a.t n.m v --delay 1",
        "timer set a.t @n v --delay 1",
        "timer cancel a.t n --delay 1",
        "timer move a.t n",
        "timer move a.t n v --delay 1",
        "timer move a.t n --nil --delay 1",
        "topic partition a.t",
        "timer list a.t n",
        "publish a.t v --delay soon",
        "publish a.t v --delay 1 --producer p",
        "publish a.t v --producer=",
        "publish a.t v --producer=@p",
        "producer rm a.t",
        "topic add e --partitions 0",
        "topic add e --partitions 257",
        "topic add e --groups 1",
        "topic add e --partitions 2 --groups 1,",
        "topic add e --partitions 2 --groups 1,9",
        "topic add e --partitions 2 --source s",
        "topic add e --source a.t",
        "topic add e --no-source",
        "topic set a.t --source s --no-source",
        "topic set a.t --partitions 2",
        "queue add a.t q --order-by-key maybe",
    ):
        run(node, line, 2)
    for line in (
        "timer-set a.t n v",
        "timer-move --delay",
        "timer-cancel a.t",
        "timer-cancel --delay=1 a.t n",
        "publish --delay=1 --at=2031-01-01 a.t v",
        "publish -k a -k b a.t v",
        '{"then":[{"verb":"publish","path":"a.t","value":"v","delay":5}]}',
        '{"then":[{"verb":"timer-move","path":"a.t","name":"n"}]}',
    ):
        node.ctl("txn", line, code=2)
    run(node, "topic add a.t --partitions 2", 4)
    check_equal((run(node, "ls -R").lines, show(node)["end"]), (["a.", "a.t."], 0))


def test_timers_are_part_of_transactions(workspace: Workspace) -> None:
    node = node_with_topic(workspace)
    item = dict(
        verb="timer-set",
        path="a.t",
        name="n",
        value="v",
        key="a b",
        at="2099-01-01",
        keep_existing=True,
    )
    line = node.ctl("txn", "-n", json.dumps({"then": [item]})).lines[0]
    check_equal(
        line, 'then timer-set --at=2099-01-01T00:00:00.000Z -k "a b" --keep-existing "a.t" "n" "v"'
    )
    node.ctl("txn", line, "timer-move --delay 1 a.t missing", code=3)
    check_equal(show(node)["timers"], 0)
    ran = node.ctl("txn", line, "timer-cancel a.t n", "timer-cancel a.t n", line)
    check_equal([each.split()[-1] for each in ran.lines[1:]], ["n", "cancelled", "absent", "n"])
    node.ctl("txn", "timer-move --delay=0 a.t n", "publish --delay 1d a.t late")
    work(node, "echo timer-set --delay 1ms a.t n $(cat)v", "--txn", "-n2")
    check_equal(field(node, "read a.t -f -n3", "value"), ["v", "vv", "vvv"])
    check_equal((field(node, "read a.t", "key"), show(node)["timers"]), (["a b", None, None], 1))


def test_a_producer_continues_only_its_own_input(workspace: Workspace) -> None:
    node = node_with_topic(workspace)
    line = "publish a.t --producer p"
    first = start(node, *line.split())
    first.stdin.write(b"0\n")
    until(lambda: show(node)["end"] == 1, "a line is published as it arrives")
    digest = hashlib.blake2b(struct.pack("<QcQQ", 2, b"0", 0, 0), digest_size=16).hexdigest()
    check_equal(field(node, "producer list a.t", "checkpoint"), [f"dtctl:{digest}"])
    run(node, "topic set a.t --max-messages 7 --refuse-when-full yes")
    check_equal(
        run(node, line, 8, numbers(0, 12_000)).text,
        "published 6, offsets 1 to 6; skipped 1 that the topic already had\n",
    )
    run(node, "topic set a.t --max-messages none")
    first.stdin.write(b"1\n")
    check_equal(first.wait(lib.WAIT_S), 4)
    for count in 0, 6:
        says(run(node, line, 4, numbers(0, count)), "is shorter than the 7")
    says(run(node, line, 4, b"x" + numbers(0, 9)), "does not begin with")
    says(run(node, line + " -k k", 4, numbers(0, 9)), "does not begin with")
    for skipped in 7, 12_000:
        check_equal(run(node, line + " -ojson", 0, numbers(0, 12_000)).record()["skipped"], skipped)
    check_equal(run(node, "read a.t").out, numbers(0, 12_000))
    run(node, "producer rm a.t p")
    run(node, "producer rm a.t p", 3)


def test_a_feed_starts_and_ends(workspace: Workspace) -> None:
    node = with_group(workspace)
    run(node, "mount far 5")
    says(run(node, "topic add f --source far.x --refuse-when-full yes", 2), "has been removed")
    run(node, "topic add g --source far.x")
    run(node, "put far.x 1")
    run(node, "topic set g --no-source")
    check_equal(field(node, "read g", "key"), ["far.x"])
    run(node, "topic rm -y g")
    says(run(node, "topic add f --source s --keep 7d"), "does not exist yet")
    run(node, "topic add f --source far.x", 4)
    run(node, "put -p s.a 1")
    says(run(node, "publish f v", 4), "change feed")
    check_equal(field(node, "topic list", "source"), ["s"])
    check_equal(field(node, "ls f", "kind"), ["feed source"])
    run(node, "topic set f --no-source --refuse-when-full yes")
    run(node, "put s.b 1")
    run(node, "topic set f --source s.c --refuse-when-full no")
    run(node, "put s.c 1")
    check_equal(field(node, "read f", "key"), ["s", "s.a", "s.c"])


def test_the_keys_inside_a_topic_are_named(workspace: Workspace) -> None:
    node = node_with_topic(workspace, 3)
    says(run(node, "position set a.t partitions 2", 2), "is reserved")
    index = field(node, "position set a.t c 2", "index")[0]
    run(node, "publish a.t v --producer p")
    run(node, "timer set a.t n v --delay 1d")
    kinds = ["topic", "producer directory", "producer", "timer directory", "timer", "consumer"]
    check_equal((field(node, "ls -R a", "kind"), field(node, "tree a", "kind")), (kinds, kinds))
    check_equal(field(node, "ls a.t.@timers", "kind"), ["timer"])
    check_equal("".join(line[0] for line in run(node, "ls -lR a").lines), "qd-d-c")
    check_equal(run(node, "tree").text.count("(topic)"), 1)
    says(run(node, "get a.t.@timers", 4), "dtctl timer list")
    says(run(node, "get a.t.@timers.n"), "dtctl timer show")
    out = workspace.directory("out")
    check_equal(node.ctl("export", "a", out, "-ojson", code=1).record()["skipped"], 2)
    says(node.ctl("export", "a.t.@timers", out, code=4), "dtctl timer list")
    says(run(node, f"revert a {index}"), "timers and producers are not rolled back")
    check_equal((show(node)["timers"], show(node)["producers"], os.listdir(out)), (1, 1, []))


def test_a_failed_job_holds_up_only_its_key(workspace: Workspace) -> None:
    node = node_with_topic(workspace)
    queue(node, "add", "--order-by-key=yes", "--backoff=1h")
    node.ctl("txn", "publish -k a a.t 1", "publish -k a a.t 2", "publish -k b a.t 3")
    check_equal(work(node, "cat; false", "-n2", code=1).out, b"13")
    check_equal(counts(node, "order_by_key"), [True])


def test_changes_of_partitions_are_finished_by_repeating_them(workspace: Workspace) -> None:
    node = with_group(workspace)

    def twice(line: str) -> None:
        run(node, "group set 5 read-only=yes")
        says(run(node, line, 5), "command again")
        run(node, "group set 5 read-only=no")
        run(node, line)

    twice("topic add e --partitions 3 --groups 1,5 --keep 1h")
    check_equal(run(node, "mounts").lines, ["e.1\t5"])
    check_equal(field(node, "topic show e", "keep_ms"), [3600_000] * 3)
    says(run(node, "topic add e --partitions 4", 4), "with 3 partitions")
    twice("topic set e --max-messages 99")
    check_equal(field(node, "topic show e", "max_messages"), [99] * 3)
    run(node, "queue add e.0 q")
    twice("queue add e q --order-by-key yes")
    run(node, "queue add e q", 4)
    check_equal(field(node, "queue show e q", "order_by_key"), [True] * 3)
    twice("queue pause e q")
    check_equal(field(node, "queue show e q", "state"), ["paused"] * 3)
    run(node, "publish e --producer p", stdin=numbers(0, 6))
    says(run(node, "queue rm e q", 2), "6 unfinished")
    twice("queue rm e q -y")
    run(node, "queue rm e q", 3)
    twice("producer rm e p")
    says(run(node, "topic rm e", 2), "6 messages")
    twice("topic rm e -y")
    check_equal(run(node, "ls").lines, [])
    run(node, "put -p e.2.k v")
    run(node, "topic add e --partitions 3 --groups 5", 4)
    run(node, "rm e.2.k")
    says(run(node, "topic add e --partitions 3 --groups 5"), "e.1 already exists")
    check_equal(field(node, "topic list", "topic"), ["e.0", "e.1", "e.2"])


def test_commands_on_keys_cannot_change_the_number_of_partitions(workspace: Workspace) -> None:
    node = workspace.node()
    old, new = (os.path.join(workspace.path, name) for name in ("old", "new"))
    (index,) = field(node, "put -p a.e.partitions 2", "index")
    run(node, f"export a {old}")
    says(run(node, "topic add a.e --partitions 2", 4), "already in use")
    run(node, "rm a.e.partitions")
    run(node, "topic add a.e --partitions 3")
    for line in "put a.e.partitions 2", "rm a.e.partitions", "mv a.e.partitions x", "rm -ry a":
        says(run(node, line, 4), "is a topic")
    says(run(node, f"import {old} --to a", 4), "is a topic")
    says(run(node, f"revert a {index}", 4), "in the way of permanent keys: a.e.partitions")
    says(run(node, f"export a {new}", 1), "skipped")
    check_equal(os.listdir(os.path.join(new, "e")), [])
    check_equal(run(node, "get a.e.partitions").text, "3")
    check_equal(field(node, "ls a.e", "kind"), ["topic"] * 3 + ["partition count"])


def test_a_partitioned_topic_is_repaired_and_moved(workspace: Workspace) -> None:
    node = with_group(workspace)
    for path, flags in ("e", ""), ("far", "--groups 1,5"):
        add = f"topic add {path} --partitions 3 {flags}"
        run(node, add)
        run(node, f"publish {path}.0 v")
        run(node, f"topic rm {path}.1")
        run(node, f"topic add {path} --partitions 2", 4)
        says(run(node, add), f"{path}.1 is missing")
        says(run(node, add, 4), "with 3 partitions")
        check_equal(field(node, f"topic show {path}", "messages"), [1, 0, 0])
    node.ctl("move-subtree", "e", "--to", "5", timeout="2m")
    run(node, "put e.partitions 2", 4)
    run(node, "topic rm e.1")
    run(node, "topic add e --partitions 3")
    check_equal(field(node, "topic show e", "messages"), [1, 0, 0])
    run(node, "topic rm e -y")
    run(node, "get e.partitions", 3)


def test_commands_use_all_partitions_or_name_them(workspace: Workspace) -> None:
    node = workspace.node()
    run(node, "topic add e --partitions 3")
    for line in (
        "read e",
        "read e --consumer c --from 0",
        "position set e c 1h",
        "position set e c 0",
        "position set e c end",
        "topic trim e --before 0",
        "queue dead e q",
        "timer set e n v --delay 1",
        "timer cancel e n",
    ):
        ran = run(node, line, 4)
        says(ran, "e.0 to e.2")
        check_equal(len(ran.err.splitlines()), 1)
    run(node, "mkdir d")
    for line in "read d", "publish d v", "topic partition d -k a":
        check("allowed" not in run(node, line, 4).err, "no permission is missing")
    says(node.ctl("txn", "publish e v", code=4), "e.0 to e.2")
    run(node, "publish e")
    run(node, "publish e --input json", stdin=keyed(10))
    keys = [field(node, f"read e.{i}", "key") for i in range(3)]
    run(node, "publish e --input json --delay 0", stdin=keyed(10))
    until(lambda: not run(node, "timer list e").out, "the timers have fired")
    check_equal([field(node, f"read e.{i}", "key") for i in range(3)], [each * 2 for each in keys])
    script = "[ $DONGTING_JOB_TOPIC != e.2 ] || exit 65"
    ran = node.ctl("work", "e", "--consumer=q", "--drain", "--", "sh", "-c", script, code=1)
    says(ran, "job 0 of partition 2")
    says(ran, "work e.2: the queue is drained, except")
    check_equal(field(node, "queue show e q", "dead"), [0, 0, 2 * len(keys[2])])
    run(node, "queue pause e.1 q")
    worker = spawn(node, "work", "e", "--consumer=q", "true")
    check(b"work e.1: " in worker.stderr.readline(), "the paused partition is named")
    run(node, "queue rm e q -y")
    check_equal(worker.wait(lib.WAIT_S), 3)


def test_a_full_partition_loses_no_line_silently(workspace: Workspace) -> None:
    node = workspace.node()
    run(node, "topic add e --partitions 3")
    run(node, "topic set e.1 --max-messages 2 --refuse-when-full yes")
    record = run(node, "publish e --input json -ojson", 8, keyed(40)).record()
    check(0 < record["published"] < 40, "some lines are published")
    check_equal(
        contents(node),
        [i - 1 for i in range(1, record["next_line"]) if i not in record["refused_lines"]],
    )
    for i in range(3):
        run(node, f"topic trim e.{i} --before end")
    line = "publish e --input json --producer p"
    says(run(node, line, 8, keyed(40)), "publish e.1: ")
    check_equal(field(node, "producer list e", "sequence"), [40, 0, 40])
    says(run(node, line, 4, keyed(50).replace(b"39", b"93")), "does not begin with")
    says(run(node, line, 4, keyed(39)), "is shorter")
    run(node, line, 8, keyed(50))
    check_equal(show(node, "e.1")["messages"], 2)
    run(node, "topic set e --max-messages none")
    had = len(contents(node))
    record = run(node, line + " -ojson", 0, keyed(50)).record()
    check_equal(
        (contents(node), record["skipped"], record["published"]), (list(range(50)), had, 50 - had)
    )


def test_a_partitioned_producer_outlasts_its_leader(workspace: Workspace) -> None:
    cluster = with_group(workspace, 3)
    run(cluster, "topic add e --partitions 3 --groups 1,5")
    producer = start(cluster, "publish", "e", "--producer=p", "-t1m")
    producer.stdin.write(numbers(0, 10))
    until(lambda: len(contents(cluster)) == 10, "the producer has started")
    leader = until(
        lambda: [
            node
            for node in cluster.nodes.values()
            if field(node, "status -g5", "role") == ["leader"]
        ],
        "the group has a leader",
    )[0]
    producer.stdin.write(numbers(10, 20))
    leader.kill()
    producer.communicate(numbers(20, 30), timeout=90)
    check_equal((producer.returncode, contents(cluster)), (0, list(range(30))))
    ran = run(cluster, "work e --consumer q --drain --parallel 2 xargs")
    check_equal(sorted(map(int, ran.lines)), list(range(30)))


def test_publishing_needs_only_its_own_permissions(workspace: Workspace) -> None:
    guarded = Guarded(workspace)
    guarded.admin("topic", "add", "t")
    guarded.admin("topic", "add", "e", "--partitions=2")
    user = guarded.add("user", "write t", "write e.0", "write e.1", "read e.partitions", "admin f")
    for topic in "t", "e":
        for flag in "-kk", "--delay=1d", "--producer=p":
            guarded.ask(user, "publish", topic, "v", flag)
        guarded.ask(user, "txn", f"publish -k a {topic} v")
        guarded.ask(user, "timer", "list", topic, code=5)
    guarded.ask(user, "topic", "add", "f", "--source=secret", code=5)
    guarded.admin("topic", "add", "f")
    says(guarded.ask(guarded.add("blind", "write e"), "publish", "e", "v", code=4), "`partitions`")


def test_a_worker_that_starts_in_a_read_only_group_waits(workspace: Workspace) -> None:
    node = with_group(workspace)
    run(node, "-g5 topic add t")
    run(node, "-g5 publish t v")
    run(node, "group set 5 read-only=yes")
    workers = [spawn(node, *"work t -g5 --consumer q --drain cat".split()) for _ in range(2)]
    for each in workers:
        hears(each, "read-only; still trying")
    workers[0].send_signal(signal.SIGINT)
    check_equal(workers[0].wait(lib.WAIT_S), 130)
    run(node, "group set 5 read-only=no")
    check_equal((workers[1].wait(lib.WAIT_S), workers[1].stdout.read()), (0, b"v"))


def test_a_refused_mount_removes_only_its_own_directories(workspace: Workspace) -> None:
    node = with_group(workspace)
    run(node, "put -p s.o.a 1")
    run(node, "quota set s.o --keys 1")
    run(node, "-g5 mkdir s")
    check("move-subtree" not in run(node, "mount s.o.x 5", 8).err, "a move would not help")
    check_equal(run(node, "-g5 ls -R").lines, ["s."])
    run(node, "-g5 rm s")
    says(run(node, "mount s.o.x 5", 8), "quota")
    check_equal(run(node, "-g5 ls -R").lines, [])
    run(node, "move-subtree s --to 5")


def test_a_key_selects_the_partition_of_timers_and_transactions(workspace: Workspace) -> None:
    node = with_group(workspace)
    run(node, "topic add e --partitions 2 --groups 1,5")
    keys = {run(node, f"topic partition e -k {key}").lines[0]: key for key in "abcdef"}
    check_equal(sorted(keys), ["e.0", "e.1"])
    for path, key in keys.items():
        for line in "set e n v --delay 1h", "move e n --delay 2h", "show e n", "cancel e n":
            check_equal(field(node, f"timer {line} -k {key}", "topic"), [path])
        run(node, f"publish e 1 -k {key}")
        node.ctl("txn", f"publish -k {key} e 2", f"timer-set --delay 1h -k {key} e n v")
        node.ctl("txn", f"timer-move --delay 2h -k {key} e n")
        check_equal(field(node, "timer list e", "topic"), [path])
        node.ctl("txn", f"timer-cancel -k {key} e n")
        check_equal(run(node, "timer list e").lines, [])
        run(node, f"work {path} --consumer q --txn -n1 -- echo publish -k {key} e 3")
    node.ctl("txn", *(f"publish -k {key} e 4" for key in keys.values()))
    check_equal([run(node, f"read {path}").out for path in keys], [numbers(1, 5)] * 2)


def test_timer_set_reads_its_input(workspace: Workspace) -> None:
    node = node_with_topic(workspace)
    line = "timer set a.t n --delay 2h"
    run(node, line + " old")
    run(node, line, 0, b"new\r\nnewer\n")
    says(run(node, line, 2), "timer move")
    run(node, line, 8, b"\n" * 10_001)
    check_equal(field(node, "timer show a.t n", "value"), ["new", "newer"])


def test_common_slips_are_accepted_or_explained(workspace: Workspace) -> None:
    node = node_with_topic(workspace)
    run(node, "put -p --ttl 1h s.t v")
    says(run(node, "mv s s2", 4), "contains a temporary key")
    for delay in "1w", "1y", "10min":
        says(run(node, f"publish a.t v --delay {delay}", 2), "ms, s, m, h or d")
    ran = node.ctl("txn", "-n", "publish --at 2031-05-01T09:00:00,123456789+01:00 a.t v")
    check("T08:00:00.123Z" in ran.text, ran.text)
    line = "publish a.t --input json"
    run(node, line, 0, keyed(2) + b"\n \r\n")
    says(run(node, line, 2, keyed(1) + b"\n" + keyed(1)), "line 2 is blank")
    check_equal(show(node)["end"], 3)


def test_batches_fit_into_small_segments(workspace: Workspace) -> None:
    node = workspace.node(segment_size="64KiB")
    lines = b"".join(b"%099d\n" % i for i in range(2000))
    for topic, layout in ("t", ""), ("e", "--partitions 2"):
        run(node, f"topic add {topic} {layout}")
        for flag in "", "--producer p", "--delay 1d":
            run(node, f"publish {topic} -k a {flag}", 0, lines)
        run(node, f"publish {topic} -k a", 8, b"x" * 70_000)
        path = run(node, f"topic partition {topic} -k a").lines[0]
        check(run(node, f"read {path}").out == lines * 2, "each line arrives once, in order")
        check_equal(sum(field(node, f"timer list {topic}", "messages")), 2000)


if __name__ == "__main__":
    lib.main(globals())
